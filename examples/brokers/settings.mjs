/** What both services read from the environment. */
import { guardPool, poolDatabase } from 'assent/participant/standalone';
import pg from 'pg';

const { BROKER_URL = '', DATABASE_URL, OPERATOR_KEY, TOPIC } = process.env;
if (!/^(kafka|amqps?):/.test(BROKER_URL)) throw new Error('Set BROKER_URL to kafka://host:port or amqp://host:port.');

export const broker = await import(BROKER_URL.startsWith('kafka:') ? './kafka.mjs' : './rabbitmq.mjs');
const pool = guardPool(new pg.Pool({ connectionString: DATABASE_URL }).on('error', console.error));
export const database = { ...poolDatabase(pool), isolationLevel: 'READ COMMITTED' };
export const operatorKey = OPERATOR_KEY;
export const topic = TOPIC ?? 'account.changed';
