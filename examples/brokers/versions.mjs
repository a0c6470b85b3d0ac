/** Stops a recipe that runs with a client for which it was not written. amqplib 0.10, for example, ignores `recovery` and consumes nothing. */
import { readFileSync } from 'node:fs';

const SUPPORTED = {
  amqplib: { pattern: /^2\.[1-9]/, words: '2.1 or a later 2.x' },
  kafkajs: { pattern: /^2\.[2-9]/, words: '2.2 or a later 2.x' },
  '@nestjs/microservices': { pattern: /^(11\.[1-9]|12\.)/, words: '11.1 to 12.x' },
};

export function requireVersionOf(name) {
  const { pattern, words } = SUPPORTED[name];
  const { version } = JSON.parse(readFileSync(new URL('package.json', import.meta.resolve(name)), 'utf8'));
  if (!pattern.test(version)) throw new Error(`This recipe needs ${name} ${words}, but ${version} is installed.`);
}
