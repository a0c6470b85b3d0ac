/** A "Load more" button that appends further pages to a list. Every page stays up to date. */
import { type ReactNode, useState } from 'react';
import { useLive } from '../data/live.js';
import type { Page } from '../data/types.js';
import { Answer } from './panels.js';

const POLL_MS = 10_000;

interface FurtherProps<Item> {
  /** The request path of the first page. */
  readonly path: string;
  /** The `next` cursor of the previous page. */
  readonly next: string | null | undefined;
  readonly children: (items: readonly Item[]) => ReactNode;
}

export function Further<Item>({ path, next, children }: FurtherProps<Item>) {
  const [isShown, setShown] = useState(false);
  if (next === null || next === undefined) return null;
  if (isShown)
    return (
      <NextPage path={path} next={next}>
        {children}
      </NextPage>
    );
  return (
    <footer className="more">
      <button type="button" className="button" onClick={() => setShown(true)}>
        Load more
      </button>
    </footer>
  );
}

function NextPage<Item>({ path, next: after, children }: FurtherProps<Item> & { readonly next: string }) {
  const page = useLive<Page<Item>>(`${path}&after=${encodeURIComponent(after)}`, POLL_MS);
  return (
    <Answer query={page}>
      {({ items, next }) => (
        <>
          {items.length > 0 && children(items)}
          <Further path={path} next={next}>
            {children}
          </Further>
        </>
      )}
    </Answer>
  );
}
