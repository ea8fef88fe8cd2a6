import assert from 'node:assert/strict';
import { existsSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { delimiter, join } from 'node:path';
import { after, afterEach, type TestContext } from 'node:test';
import { type Browser, type BrowserContext, type BrowserContextOptions, chromium, type Page } from 'playwright-core';
import type { RunningNode } from '../../src/launcher/ports.js';

/*
  The dashboard in a real browser. One Chromium serves all tests of a process; each page is in a context of its own, and fails its test by an error on the console,
  a failed request, or one to another host.
*/

const AXE = readFileSync(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8');
/** As for clients: who passes does not wait for it. */
const DEADLINE_MS = 20_000;
/** The first request also loads the broker's HTTP server, while Chromium starts. That takes over 15 s on a busy machine. */
const FIRST_PAGE_DEADLINE_MS = 90_000;

/** Empty if none is installed. The headless shell has the same engine, but spends no time on drawing a browser window around the page. */
const CHROMIUM: string =
  ['chromium-headless-shell', 'chromium']
    .flatMap((program) => (process.env['PATH'] ?? '').split(delimiter).map((folder) => join(folder, program)))
    .find((file) => existsSync(file)) ?? '';

/** For `skip` of a test. */
export const NO_BROWSER: string | false = CHROMIUM === '' ? 'the package chromium is not installed' : false;

let browser: Promise<Browser> | null = null;

/** The pages that each running test has opened, with the faults that they have seen. */
const openPages = new Map<object, { readonly opened: BrowserContext; readonly faults: readonly string[] }[]>();

after(async () => (await browser)?.close());

// This hook runs before the test's own `after` hooks. They stop brokers and proxies, and an open page would report its next poll as failed.
afterEach(async (context) => {
  const pages = openPages.get(context) ?? [];
  openPages.delete(context);
  for (const { opened } of pages) await opened.close();
  assert.deepEqual(
    pages.flatMap(({ faults }) => faults),
    [],
  );
});

export interface OpenedPage {
  readonly page: Page;
  /** What went wrong until now is expected: a broker that is away. */
  forgive(): void;
}

async function newContext(options: BrowserContextOptions): Promise<BrowserContext> {
  // Tests run as root, where Chromium has no sandbox.
  browser ??= chromium.launch({ executablePath: CHROMIUM, args: ['--no-sandbox'] });
  const opened = await (await browser).newContext({ viewport: { width: 1280, height: 900 }, reducedMotion: 'reduce', ...options });
  opened.setDefaultTimeout(DEADLINE_MS);
  return opened;
}

/** An empty page for a test that expects refusals and other hosts. Only an exception in the page fails the test. */
export async function openPlainPage(context: TestContext): Promise<Page> {
  const opened = await newContext({});
  opened.setDefaultTimeout(FIRST_PAGE_DEADLINE_MS);
  const faults: string[] = [];
  openPages.set(context, [...(openPages.get(context) ?? []), { opened, faults }]);
  return (await opened.newPage()).on('pageerror', (error) => faults.push(`page: ${error.stack}`));
}

/** Signs in with a link that works once, or else as `operator`. */
export async function openDashboard(
  context: TestContext,
  broker: Pick<RunningNode, 'httpAddress' | 'dashboardUrl'>,
  options: BrowserContextOptions = {},
  operator: { readonly name: string; readonly password: string } | null = null,
): Promise<OpenedPage> {
  const opened = await newContext(options);
  const page = await opened.newPage();
  const origin = `http://${broker.httpAddress}`;
  const faults: string[] = [];
  // From signing out until signing in again, a poll that was already under way is rightly answered with 401.
  let isSignedOut = false;
  page.on('request', (request) => {
    if (request.url().endsWith('/api/v1/session') && request.method() !== 'GET') isSignedOut = request.method() === 'DELETE';
  });
  page.on('console', (message) => {
    if (message.type() === 'error' && !(isSignedOut && message.text().includes('status of 401'))) faults.push(`console: ${message.text()}`);
  });
  page.on('pageerror', (error) => faults.push(`page: ${error.stack}`));
  page.on('response', (answer) => {
    if (answer.status() >= 400 && !(isSignedOut && answer.status() === 401)) faults.push(`${answer.status()} ${answer.url()}`);
  });
  page.on('request', (request) => new URL(request.url()).origin !== origin && faults.push(`other host: ${request.url()}`));
  openPages.set(context, [...(openPages.get(context) ?? []), { opened, faults }]);
  await page.goto(broker.dashboardUrl(), { timeout: FIRST_PAGE_DEADLINE_MS });
  if (operator !== null) await signIn(page, operator.name, operator.password);
  await page.getByRole('heading', { name: 'Overview' }).waitFor();
  return { page, forgive: () => faults.splice(0) };
}

/** Returns the accessibility rules that the page breaks. @param only checks these rules instead of all. */
export async function accessFaults(page: Page, ...only: readonly string[]): Promise<string[]> {
  if (!(await page.evaluate('"axe" in globalThis'))) await page.evaluate(AXE);
  const options = JSON.stringify({ resultTypes: ['violations'], ...(only.length === 0 ? {} : { runOnly: only }) });
  const faultsOf = `({ violations }) => violations.map(({ id, nodes }) => id + ': ' + nodes[0].html)`;
  return await page.evaluate<string[]>(`axe.run(${options}).then(${faultsOf})`);
}

/** Signs out through the account menu, and signs in as this operator. */
export async function signInAs(page: Page, name: string, password: string): Promise<void> {
  await page.getByRole('button', { name: /^Account/ }).click();
  await page.getByRole('button', { name: 'Sign out' }).click();
  await signIn(page, name, password);
}

async function signIn(page: Page, name: string, password: string): Promise<void> {
  await page.getByRole('button', { name: 'Sign in' }).waitFor();
  await page.getByLabel('Name').fill(name);
  await page.getByLabel('Password').fill(password);
  await page.getByRole('button', { name: 'Sign in' }).click();
  await page.getByRole('button', { name: `Account: ${name}` }).waitFor();
}
