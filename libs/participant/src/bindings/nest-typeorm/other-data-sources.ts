/** Finds the application's other data sources, through which handlers must not write under `repositories: 'transactional'`. */
import type { InjectionToken, OnModuleInit, Provider } from '@nestjs/common';
import { DiscoveryService } from '@nestjs/core';
import { DataSource } from 'typeorm';
import { refuseWritesOfHandlers } from '../../databases/typeorm/repositories/index.js';
import type { ParticipantSettings } from '../../service/settings.js';
import { PARTICIPANT_OPTIONS } from '../nest/participant-module.js';

const GUARD = Symbol('OtherDataSourcesGuard');

/** `token` is that of the participant's own data source. */
export function otherDataSourcesGuard(token: InjectionToken): Provider {
  return {
    provide: GUARD,
    inject: [token, PARTICIPANT_OPTIONS, DiscoveryService],
    useFactory: (own: DataSource, { repositories }: ParticipantSettings, discovery: DiscoveryService): OnModuleInit => ({
      onModuleInit() {
        if (repositories !== 'transactional') return;
        for (const { instance } of discovery.getProviders()) if (isOtherThan(own, instance)) refuseWritesOfHandlers(instance);
      },
    }),
  };
}

/** A provider may be a proxy of nestjs-cls, which throws or is empty outside a request. */
function isOtherThan(own: DataSource, instance: unknown): instance is DataSource {
  try {
    return instance instanceof DataSource && instance.driver !== undefined && instance.driver !== own.driver;
  } catch {
    return false;
  }
}
