/** The programs of the benchmark also run on the libraries of a baseline, into whose build they are copied. */
import { existsSync } from 'node:fs';

/** True on version 0.11.0, whose recommended behaviour needs the option `defaults`. */
export const isReleasedBuild = existsSync(new URL('../../../libs/context/src/defaults.js', import.meta.url));

export const optionsOfBuild: object = isReleasedBuild ? { defaults: '0.9' } : {};
