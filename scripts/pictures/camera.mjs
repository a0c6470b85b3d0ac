/** Takes pictures of the console's screens. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { chromium } from 'playwright-core';

const SIZE = { width: 1_440, height: 900 };
/** Of WebP, 0 to 100: text stays sharp. */
const QUALITY = 80;
const SHOWN_WITHIN_MS = 60_000;

/** `screens`: name -> path below `/console`, or a function that prepares a page. `signIn`: returns the address that signs in. */
export async function takePictures({ browser: executablePath, folder, url, signIn, screens }) {
  mkdirSync(folder, { recursive: true });
  const args = process.getuid?.() === 0 ? ['--no-sandbox'] : [];
  const browser = await chromium.launch({ executablePath, args });
  try {
    const context = await browser.newContext({ viewport: SIZE });
    context.setDefaultTimeout(SHOWN_WITHIN_MS);
    const page = await context.newPage();
    await page.goto(url + (await signIn()));
    await page.getByRole('navigation', { name: 'Screens' }).waitFor();
    for (const [name, screen] of Object.entries(screens)) {
      await page.goto(`${url}/console${screen.path}`);
      await screen.prepare?.(page);
      await page.waitForLoadState('networkidle').catch(() => undefined);
      writeFileSync(join(folder, `${name}.webp`), await picture(page));
    }
  } finally {
    await browser.close();
  }
}

/** Playwright itself writes only PNG and JPEG, which are three times as large. */
async function picture(page) {
  const session = await page.context().newCDPSession(page);
  const { data } = await session.send('Page.captureScreenshot', { format: 'webp', quality: QUALITY });
  await session.detach();
  return Buffer.from(data, 'base64');
}
