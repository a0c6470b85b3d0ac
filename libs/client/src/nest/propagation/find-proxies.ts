/** Finds and prepares the `ClientProxy` instances of an application, whether Nest injects them or its classes hold their own. */
import { types } from 'node:util';
import { isClientProxy } from '@assent/runtime/nest-internals';
import type { ModulesContainer } from '@nestjs/core';
import { carryThroughProxy } from './client-proxy.js';

/** Afterwards, their replies resume in the subscriber's context, and they carry the transactions of clients with `propagation`. */
export function prepareProxies(modules: ModulesContainer): void {
  const wrappers = [...modules.values()].flatMap((module) => [...module.providers.values(), ...module.controllers.values()]);
  for (const { instance } of wrappers) {
    const candidates: unknown[] = [instance, ...propertiesOf(instance)];
    for (const client of candidates.filter(isClientProxy)) carryThroughProxy(client);
  }
}

/** Runs no getter and no trap of a proxy, because those may throw outside a request. */
function propertiesOf(instance: unknown): unknown[] {
  if (typeof instance !== 'object' || instance === null) return [];
  if (types.isProxy(instance) || ArrayBuffer.isView(instance)) return [];
  const values = Object.keys(instance).map((key): unknown => Object.getOwnPropertyDescriptor(instance, key)?.value);
  return values.filter((value) => !types.isProxy(value));
}
