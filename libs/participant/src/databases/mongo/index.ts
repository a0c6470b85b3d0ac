/** Local transactions, deduplication records and the outbox on MongoDB (docs/guides/mongodb.md). Only a service that uses it loads this. */
export type { ClientSession, Db, MongooseConnection } from './driver.js';
export { Mongo } from './mongo.js';
export type { MongoTransaction } from './transaction.js';
