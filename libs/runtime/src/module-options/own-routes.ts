/** Keeps the library's routes out of the application's Swagger document. */
import { type Provider, SetMetadata } from '@nestjs/common';
import { ModulesContainer } from '@nestjs/core';
import { excludeFromSwagger } from '../nest-internals/index.js';

const OF_LIBRARY = 'assent:library-controller';

/** Marks a controller of the library. */
export const LibraryController = (): ClassDecorator => SetMetadata(OF_LIBRARY, true);

export function isLibraryController(controller: object): boolean {
  return Reflect.hasMetadata(OF_LIBRARY, controller);
}

/** This acts while Nest creates the providers, because applications build their Swagger document before any lifecycle hook runs. */
export function ownRoutesHider(): Provider {
  return {
    provide: Symbol('OwnRoutesHider'),
    inject: [ModulesContainer],
    useFactory: (modules: ModulesContainer) => {
      hideOwnRoutes(modules);
      return {};
    },
  };
}

function hideOwnRoutes(modules: ModulesContainer): void {
  const controllers = [...modules.values()].flatMap((module) => [...module.controllers.values()]);
  for (const { metatype } of controllers) if (metatype && isLibraryController(metatype)) excludeFromSwagger(metatype);
}
