import assert from 'node:assert/strict';
import { existsSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { delimiter, join } from 'node:path';
import { after, type TestContext } from 'node:test';
import { type Browser, type BrowserContextOptions, chromium, type Page } from 'playwright-core';
import type { RunningNode } from '../../src/launcher/ports.js';

/*
  The dashboard in a real browser. One Chromium serves all tests of a process; each page is in a context of its own, and fails its test by an error on the console,
  a failed request, or one to another host.
*/

const AXE = readFileSync(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8');
/** As for clients: who passes does not wait for it. */
const DEADLINE_MS = 20_000;

/** Empty: none is installed. */
const CHROMIUM: string =
  (process.env['PATH'] ?? '')
    .split(delimiter)
    .map((folder) => join(folder, 'chromium'))
    .find((file) => existsSync(file)) ?? '';

/** For `skip` of a test. */
export const NO_BROWSER: string | false = CHROMIUM === '' ? 'the package chromium is not installed' : false;

let browser: Promise<Browser> | null = null;

after(async () => (await browser)?.close());

export interface OpenedPage {
  readonly page: Page;
  /** What went wrong until now is expected: a broker that is away. */
  forgive(): void;
}

/** Signed in by a link that works once. */
export async function openDashboard(
  context: TestContext,
  broker: Pick<RunningNode, 'httpAddress' | 'dashboardUrl'>,
  options: BrowserContextOptions = {},
): Promise<OpenedPage> {
  // Tests run as root, where Chromium has no sandbox.
  browser ??= chromium.launch({ executablePath: CHROMIUM, args: ['--no-sandbox'] });
  const opened = await (await browser).newContext({ viewport: { width: 1280, height: 900 }, reducedMotion: 'reduce', ...options });
  opened.setDefaultTimeout(DEADLINE_MS);
  const page = await opened.newPage();
  const origin = `http://${broker.httpAddress}`;
  const faults: string[] = [];
  page.on('console', (message) => message.type() === 'error' && faults.push(`console: ${message.text()}`));
  page.on('pageerror', (error) => faults.push(`page: ${error.stack}`));
  page.on('response', (answer) => answer.status() >= 400 && faults.push(`${answer.status()} ${answer.url()}`));
  page.on('request', (request) => new URL(request.url()).origin !== origin && faults.push(`other host: ${request.url()}`));
  context.after(async () => {
    await opened.close();
    assert.deepEqual(faults, []);
  });
  await page.goto(broker.dashboardUrl());
  await page.getByRole('heading', { name: 'Overview' }).waitFor();
  return { page, forgive: () => faults.splice(0) };
}

/** Rules of accessibility that the page breaks. */
export async function accessFaults(page: Page): Promise<string[]> {
  await page.evaluate(AXE);
  return await page.evaluate(async () => {
    const { axe } = globalThis as unknown as { axe: { run(): Promise<{ violations: { id: string; nodes: { html: string }[] }[] }> } };
    return (await axe.run()).violations.map(({ id, nodes }) => `${id}: ${nodes[0].html}`);
  });
}
