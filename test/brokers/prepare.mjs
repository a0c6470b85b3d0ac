/** `prepare.mjs TOPIC SETTINGS [BODY...]` creates a topic or its queue with the settings in JSON, and sends the bodies to it. */
import { openBareClient } from './bare-client.mjs';

const [topic, settings, ...bodies] = process.argv.slice(2);
const client = await openBareClient(topic, JSON.parse(settings));
for (const body of bodies) await client.send([{ key: null, body }]);
process.exit(0);
