/** Lets the processes of a test meet the differences of Windows that `like-windows.mjs` imitates. */
import { resolve } from 'node:path';
import { pathToFileURL } from 'node:url';

/** The value of `NODE_OPTIONS`, which child processes inherit. The imitation reads `/proc`, so other systems run without it. */
export const LIKE_WINDOWS = process.platform === 'linux' ? `--import=${pathToFileURL(resolve('test/support/like-windows.mjs')).href}` : '';
