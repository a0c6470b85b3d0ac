/** The file in which `assent dev` remembers the services that have connected. It has no keys, because each process makes a new one. */
import { rename, writeFile } from 'node:fs/promises';
import { readTextFile } from '@assent/runtime/environment';
import * as z from 'zod';
import { readName } from '../../configuration/index.js';

const storedService = z.object({
  name: z.string().refine((name) => 'value' in readName(name)),
  project: z.string(),
  /** The process that has served the name last. */
  process: z.object({ pid: z.int().min(1), port: z.int().min(1).max(65_535) }).optional(),
});
const storedServices = z.array(storedService);

export type StoredService = z.infer<typeof storedService>;

/** Returns no services if there is no file yet. Throws an error of one line if the file is unreadable or damaged. */
export async function readServices(path: string): Promise<readonly StoredService[]> {
  try {
    return storedServices.parse(JSON.parse(await readTextFile(path)));
  } catch (cause) {
    const { code } = cause as NodeJS.ErrnoException;
    if (code === 'ENOENT') return [];
    const problem = code === undefined ? 'is damaged' : `cannot be read (${code})`;
    throw new Error(`${path} ${problem}. Delete it, and each service is added again when it connects.`, { cause });
  }
}

/** Replaces the file atomically. The schema drops all other members of the services. */
export async function writeServices(path: string, services: readonly StoredService[]): Promise<void> {
  const temporaryPath = `${path}.new`;
  await writeFile(temporaryPath, `${JSON.stringify(storedServices.parse(services), null, 2)}\n`);
  await rename(temporaryPath, path);
}
