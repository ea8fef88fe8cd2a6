import type { Page } from 'playwright-core';

/* A walk through everything that the dashboard shows. New pages, tabs and dialogs are found by themselves. */

const IS_LOADED = `document.querySelector('h1') !== null && document.querySelector('[aria-busy="true"]') === null`;

export interface TourOptions {
  /** Pages that the menu does not link to, such as `#/streams/default/orders`. */
  readonly places: readonly string[];
  /** Visits only the pages whose address matches. */
  readonly only?: RegExp;
}

/** Shows each page of the menu and each of `places`, then its tabs and dialogs, and yields a name for each view while it is shown. */
export async function* tour(page: Page, { places, only = /./ }: TourOptions): AsyncGenerator<string> {
  const hrefsOf = (selector: string): Promise<string[]> =>
    page.evaluate<string[]>(`[...document.querySelectorAll('${selector}')].map((link) => link.getAttribute('href'))`);
  const waiting = new Set([...(await hrefsOf('nav.side a')), ...places].filter((place) => only.test(place)));
  const dialogs = new Set<string>();
  for (const place of waiting) {
    await show(page, place);
    yield place;
    for (const tab of await hrefsOf('.tabs a:not([aria-current="true"])')) if (!place.includes('?')) waiting.add(tab);
    const buttons = page.locator('main .ask-first > button:visible');
    for (const name of new Set(await buttons.allTextContents())) {
      const dialog = `${place.split('/')[1].split('?')[0]} ${name}`;
      if (dialogs.has(dialog)) continue;
      dialogs.add(dialog);
      await buttons.getByText(name, { exact: true }).first().click();
      await page.getByRole('dialog').waitFor();
      await loaded(page);
      yield `${place} ${name}`;
      await page.keyboard.press('Escape');
    }
  }
}

/** Goes to a page and waits for its data. */
export async function show(page: Page, place: string): Promise<void> {
  await page.evaluate(`location.hash = ${JSON.stringify(place)}`);
  await loaded(page);
}

/** Waits until no request but the event stream has been under way for a few frames. */
async function loaded(page: Page): Promise<void> {
  const pending = new Set<object>();
  const onStart = (request: { url(): string }): void => void (request.url().includes('/events') || pending.add(request));
  const onEnd = (request: object): void => void pending.delete(request);
  page.on('request', onStart).on('requestfinished', onEnd).on('requestfailed', onEnd);
  for (let calmFrames = 0; calmFrames < 6;) {
    const isLoaded = await page.evaluate(`new Promise(requestAnimationFrame).then(() => ${IS_LOADED})`);
    calmFrames = isLoaded && pending.size === 0 ? calmFrames + 1 : 0;
  }
  page.off('request', onStart).off('requestfinished', onEnd).off('requestfailed', onEnd);
}
