/** The modules that both services import, and the settings with which they are started. */
import { getConnectionToken, type ModelDefinition, MongooseModule } from '@nestjs/mongoose';
import { mongoDatabase, ParticipantModule } from 'assent/participant/nest';
import type { Connection } from 'mongoose';

export const HOST = '127.0.0.1';

export function setting(name: string): string {
  const value = process.env[name];
  if (!value) throw new Error(`The environment variable ${name} is not set.`);
  return value;
}

export const databaseOf = (service: string) => `assent_example_${service}`;

export function modulesOf(name: string, models: ModelDefinition[]) {
  // Only production sets the two keys.
  const { ASSENT_URL = 'http://localhost:4100', ASSENT_KEY, SIGNING_KEY } = process.env;
  return [
    MongooseModule.forRoot(setting('MONGODB_URL'), { dbName: databaseOf(name) }),
    MongooseModule.forFeature(models),
    ParticipantModule.forRootAsync({
      inject: [getConnectionToken()],
      useFactory: (connection: Connection) => ({
        name,
        defaults: '0.9',
        coordinator: { urls: [ASSENT_URL], key: ASSENT_KEY || undefined },
        keys: SIGNING_KEY,
        database: mongoDatabase(connection),
      }),
    }),
  ];
}
