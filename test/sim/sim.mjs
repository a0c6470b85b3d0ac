/** `npm run sim`: compiles the simulator and what it simulates, and runs it. */
import { rmSync } from 'node:fs';
import { pathToFileURL } from 'node:url';
import { compileTree } from './compile.mjs';

const folder = compileTree('sim');
process.once('exit', () => rmSync(folder, { recursive: true, force: true }));
const { main } = await import(pathToFileURL(`${folder}/test/sim/main.js`));
process.exitCode = await main(process.argv.slice(2));
