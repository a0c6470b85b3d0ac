/** Installs `hooks.mjs` in the process that imports this file. */
import { register } from 'node:module';

register('./hooks.mjs', import.meta.url);
