/** Checks at the start that the server has the transactions on which a participant relies. */
import type { Db } from './driver.js';

/** The wire version of MongoDB 7.0, which is the oldest that the tests run on. */
const OLDEST_WIRE_VERSION = 21;

const STANDALONE = `This MongoDB server is standalone, so it has no transactions. Make it a replica set. One member is enough, and it keeps its data:
1. Start mongod with --replSet rs0. In Docker Compose, add "command: --replSet rs0". A server with accounts also needs --keyFile.
2. Run rs.initiate() once in mongosh.
3. If the server runs in a container and this service does not, add directConnection=true to the connection string.`;

export async function requireReplicaSet(db: Pick<Db, 'command'>): Promise<void> {
  const { setName, msg, isreplicaset, maxWireVersion } = await db.command({ hello: 1 }, { readPreference: 'primaryPreferred' });
  if (msg === 'isdbgrid') throw new Error('A participant does not support a sharded MongoDB cluster. Connect it to a replica set.');
  if (Number(maxWireVersion) < OLDEST_WIRE_VERSION) throw new Error('A participant needs MongoDB 7.0 or newer. Upgrade the server.');
  if (isreplicaset === true) throw new Error('This MongoDB replica set has not been initiated. Run rs.initiate() once in mongosh.');
  if (setName === undefined) throw new Error(STANDALONE);
}
