/** The check with which the recipes of examples/brokers refuse other versions of their clients. */
import { spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

it.each([
  ['rabbitmq.mjs', 'amqplib', '0.10.9', 'export default {};', 'amqplib 2.1 or a later 2.x'],
  ['rabbitmq.mjs', 'amqplib', '2.0.1', 'export default {};', 'amqplib 2.1 or a later 2.x'],
  ['kafka.mjs', 'kafkajs', '1.16.0', 'export class Kafka {}', 'kafkajs 2.2 or a later 2.x'],
])('stops %s with %s %s, and names the version that it needs', (recipe, name, version, source, needed) => {
  const folder = mkdtempSync(join(tmpdir(), 'assent-recipe-'));
  const install = (path: string, manifest: object, text: string) => {
    mkdirSync(join(folder, 'node_modules', path), { recursive: true });
    writeFileSync(join(folder, 'node_modules', path, 'package.json'), JSON.stringify({ type: 'module', ...manifest }));
    writeFileSync(join(folder, 'node_modules', path, 'index.js'), text);
  };
  install(name, { version, exports: './index.js' }, source);
  install('assent', { exports: { './participant/standalone': './index.js' } }, 'export let publishToKafka, publishToRabbitMq;');
  for (const file of [recipe, 'versions.mjs']) cpSync(join('examples/brokers', file), join(folder, file));
  const { status, stderr } = spawnSync(process.execPath, [join(folder, recipe)], { encoding: 'utf8' });
  rmSync(folder, { recursive: true });
  expect([status, stderr]).toEqual([1, expect.stringContaining(`This recipe needs ${needed}, but ${version} is installed.`)]);
});
