import { execFileSync } from 'node:child_process';
import { type Browser, type CDPSession, chromium, type Page } from 'playwright-core';
import type { BrokerUnderTest } from '../../robust-bench/broker-under-test.js';

/** Notes in `longestMs` how long the page's thread was busy at a time. */
const WATCH_TASKS = `
  globalThis.longestMs = 0;
  new PerformanceObserver((list) => { for (const { duration } of list.getEntries()) longestMs = Math.max(longestMs, duration); })
    .observe({ type: 'longtask', buffered: true });`;
const IS_SHOWN = `document.querySelector('h1') !== null && document.querySelector('[aria-busy="true"]') === null`;

export interface Shown {
  /** From the first request until its tables have their rows, with nothing in the browser's cache. */
  readonly tookMs: number;
  readonly bytes: number;
  readonly longestTaskMs: number;
}

/** @throws if the package chromium is not installed. */
export function launchChromium(): Promise<Browser> {
  return chromium.launch({ executablePath: execFileSync('sh', ['-c', 'command -v chromium'], { encoding: 'utf8' }).trim() });
}

/** A tab that is signed in. */
export class Tab {
  readonly #page: Page;
  readonly #session: CDPSession;
  readonly #origin: string;
  #bytes = 0;

  static async open(browser: Browser, { httpUrl, token }: BrokerUnderTest): Promise<Tab> {
    const page = await (await browser.newContext({ viewport: { width: 1280, height: 900 } })).newPage();
    await page.addInitScript(WATCH_TASKS);
    await page.goto(`${httpUrl}/dashboard/`);
    const asked = { method: 'POST', headers: { 'content-type': 'application/json' }, body: JSON.stringify({ token }) };
    await page.evaluate(`fetch('/api/v1/session', ${JSON.stringify(asked)})`);
    const session = await page.context().newCDPSession(page);
    await session.send('Network.enable');
    await session.send('Network.setCacheDisabled', { cacheDisabled: true });
    return new Tab(page, session, httpUrl);
  }

  private constructor(page: Page, session: CDPSession, origin: string) {
    this.#page = page;
    this.#session = session;
    this.#origin = origin;
    session.on('Network.loadingFinished', ({ encodedDataLength }) => {
      this.#bytes += encodedDataLength;
    });
  }

  /** Of all pages in the menu, as `#/clients`. */
  async places(): Promise<readonly string[]> {
    await this.show('#/overview');
    const links = await this.#page.getByRole('navigation', { name: 'Pages' }).getByRole('link').all();
    return await Promise.all(links.map(async (link) => (await link.getAttribute('href')) ?? ''));
  }

  /** Loads the dashboard anew, at this place. */
  async show(place: string): Promise<Shown> {
    const page = this.#page;
    await page.goto('about:blank');
    this.#bytes = 0;
    await page.goto(`${this.#origin}/dashboard/${place}`, { waitUntil: 'commit' });
    while (!(await page.evaluate(IS_SHOWN))) await page.waitForTimeout(10);
    const tookMs = await page.evaluate<number>('performance.now()');
    await page.waitForTimeout(300); // What is drawn after the rows counts, too.
    return { tookMs, bytes: this.#bytes, longestTaskMs: await page.evaluate<number>('longestMs') };
  }

  /** What is left after a collection of garbage. */
  async heapBytes(): Promise<number> {
    await this.#session.send('HeapProfiler.collectGarbage');
    return (await this.#session.send('Runtime.getHeapUsage')).usedSize;
  }
}
