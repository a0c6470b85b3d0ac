import { refuseEngine } from './engines.js';

it.each([
  ['8.4.6-Vitess', 'Vitess'],
  ['5.7.25-OceanBase_CE-v4.3.5.1', 'OceanBase'],
  ['PostgreSQL 15.2-YB-2.25.0.0-b0 on x86_64-pc-linux-gnu', 'YugabyteDB'],
])('names the engine of the version %s', (version, name) => {
  expect(() => refuseEngine(version)).toThrow(`The database server is ${name} (`);
});
