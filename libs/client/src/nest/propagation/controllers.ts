/**
 * Installs the interceptor that lets handlers join a transaction. It runs before all others, to report the branches after them, and after
 * all others, to see the errors that they hide. Hybrid applications skip global interceptors, so each controller gets it too.
 */

import { addOutermostInterceptor, editInterceptors, isRpcHandler, provideInterceptor } from '@assent/runtime/nest-internals';
import { type CallHandler, type ExecutionContext, Inject, type NestInterceptor, Optional } from '@nestjs/common';
import { type ApplicationConfig, MetadataScanner, ModulesContainer } from '@nestjs/core';
import type { Observable } from 'rxjs';
import type { Application } from '../../units/index.js';
import { keepFilterReplies } from './filters.js';
import { handleJoined } from './handlers.js';

const applications = new WeakMap<ModulesContainer, Application>();

/** Applications can share a controller's class. Each has its own instance of this one, which does nothing without the option. */
class JoiningInterceptor implements NestInterceptor {
  constructor(@Optional() @Inject(ModulesContainer) private readonly modules: ModulesContainer) {}

  intercept(execution: ExecutionContext, next: CallHandler): Observable<unknown> {
    const application = applications.get(this.modules);
    return application === undefined ? next.handle() : handleJoined(execution, next, application);
  }
}

export async function joinInControllers(config: ApplicationConfig, modules: ModulesContainer, application: Application): Promise<void> {
  applications.set(modules, application);
  const interceptor = new JoiningInterceptor(modules);
  addOutermostInterceptor(config, interceptor);
  const rpcTargets: object[] = [];
  for (const module of modules.values()) {
    for (const { metatype: controller } of module.controllers.values()) {
      if (!controller) continue;
      provideInterceptor(module, interceptor);
      const methods = methodsOf(controller);
      editInterceptors(controller, (given) => [JoiningInterceptor, ...withoutOurs(given)]);
      for (const method of methods) editInterceptors(method, (given) => [...withoutOurs(given), JoiningInterceptor]);
      if (methods.some(isRpcHandler)) rpcTargets.push(controller, ...methods);
    }
  }
  if (rpcTargets.length > 0) await keepFilterReplies(config, modules, rpcTargets);
}

function methodsOf(controller: { readonly prototype: unknown }): object[] {
  const prototype = controller.prototype as Readonly<Record<string, object>>;
  return new MetadataScanner().getAllMethodNames(prototype).map((name) => prototype[name]!);
}

function withoutOurs(interceptors: readonly unknown[]): unknown[] {
  return interceptors.filter((interceptor) => interceptor !== JoiningInterceptor);
}
