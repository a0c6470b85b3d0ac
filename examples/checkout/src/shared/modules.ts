/** The modules that each of the three services imports. */
import { TypeOrmModule } from '@nestjs/typeorm';
import { ParticipantModule } from 'assent/participant';
import { databaseOptions, type Entities } from './database.js';
import { HOST, setting } from './settings.js';

export function modulesOf(name: string, entities: Entities) {
  const { ASSENT_URL = 'http://localhost:4100' } = process.env;
  // Only production sets these.
  const { ASSENT_KEY, SIGNING_KEY, BRANCH_PORT } = process.env;
  return [
    TypeOrmModule.forRoot(databaseOptions(setting('DATABASE'), entities)),
    ParticipantModule.forRoot({
      name,
      defaults: '0.9',
      coordinator: { urls: [ASSENT_URL], key: ASSENT_KEY || undefined },
      keys: SIGNING_KEY,
      listen: BRANCH_PORT ? { host: HOST, port: Number(BRANCH_PORT) } : undefined,
      batches: true,
    }),
  ];
}
