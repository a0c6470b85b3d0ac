/** `prepare.mjs TOPIC [BODY...]` creates a topic or its queue, and sends the bodies to it. */
import { openBareClient } from './bare-client.mjs';

const [topic, ...bodies] = process.argv.slice(2);
const client = await openBareClient(topic);
for (const body of bodies) await client.send([{ key: null, body }]);
process.exit(0);
