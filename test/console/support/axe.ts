/** Judges pages by the rules of axe for accessibility. */
import { createRequire } from 'node:module';
import type { BrowserContextOptions, Page } from 'playwright-core';

const SCRIPT = createRequire(import.meta.url).resolve('axe-core/axe.min.js');

/** The widths for which the console is made, in pixels. */
export const WIDTHS = [1440, 1280, 390] as const;

/** A window in which axe can run: the policy of the console forbids its script. */
export const windowFor = (width: number): BrowserContextOptions => ({ viewport: { width, height: 900 }, bypassCSP: true });

/** The dark scheme changes only colours. Without `resultTypes`, axe would also describe every element that passes. */
const OPTIONS = {
  light: "{ resultTypes: ['violations'] }",
  dark: "{ resultTypes: ['violations'], runOnly: ['color-contrast', 'link-in-text-block'] }",
};

const findProblemsIn = (part: string, options: string) => `axe.run(${JSON.stringify(part)}, ${options}).then(({ violations }) => [
  ...violations.map(({ id, nodes }) => id + ': ' + nodes.map(({ html }) => html.slice(0, 160)).join(' ')),
  ...(document.documentElement.scrollWidth > innerWidth
    ? [...document.querySelectorAll('body *')].filter((element) => element.getBoundingClientRect().right > innerWidth).slice(-3)
      .map(({ outerHTML }) => 'it scrolls sideways because of ' + outerHTML.slice(0, 160))
    : []),
])`;

/** Fails with what axe finds in light or dark, or if the page scrolls sideways. `part`: a selector. */
export async function expectAccessible(page: Page, name: string, part = 'html'): Promise<void> {
  if (!(await page.evaluate<boolean>("'axe' in window"))) await page.addScriptTag({ path: SCRIPT });
  for (const colorScheme of ['light', 'dark'] as const) {
    await page.emulateMedia({ colorScheme });
    const found = await page.evaluate<readonly string[]>(findProblemsIn(part, OPTIONS[colorScheme]));
    expect([name, colorScheme, found]).toEqual([name, colorScheme, []]);
  }
}
