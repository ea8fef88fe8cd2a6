import assert from 'node:assert/strict';
import { execFile, spawn } from 'node:child_process';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { launchChromium } from '../../bench/macro/dashboard/open-pages.js';
import { NO_BROWSER } from '../dashboard/open-page.js';
import { blocksOf } from '../docs/code-blocks.js';
import { ROOT } from '../source-files.js';

/* .ci/library runs examples/brokers.test.js, against the installed package. */

const OPTIONS = { cwd: join(ROOT, 'examples'), env: { TMPDIR: process.env['TMPDIR'] }, timeout: 180_000 };
const run = async (...args: string[]) => (await promisify(execFile)(process.execPath, args, OPTIONS)).stdout;

test('examples: a reading of a device reaches the Kafka consumer', async () => {
  assert.match(await run('device-to-kafka.js'), /^sensors\/kitchen: \{"celsius":21\.5\}$/m);
});

test('examples: the workers finish each job once', async () => {
  const events = (await run('work-queue.js')).match(/(failed at|finished) .*/g)?.sort();
  assert.deepEqual(events, ['failed at photo-2', ...[1, 2, 3, 4].map((job) => `finished photo-${job}`)]);
});

test('examples: the test in the manual passes', async () => {
  const [{ text }] = blocksOf('docs/testing.md');
  assert.match(await run('--input-type=module', '--eval', text), /pass 1$/m);
});

test('examples: the page shows a reading', { skip: NO_BROWSER }, async (t) => {
  const program = spawn(process.execPath, ['browser.js'], { ...OPTIONS, stdio: ['ignore', 'pipe', 'inherit'] });
  t.after(() => program.kill('SIGINT'));
  const { value: line } = await createInterface(program.stdout)[Symbol.asyncIterator]().next();
  const browser = await launchChromium();
  t.after(() => browser.close());
  const page = await browser.newPage();
  page.setDefaultTimeout(90_000);
  await page.goto(String(line).replace('Open ', ''));
  assert.match(String(await page.getByText('°C').textContent()), /^2[01]\.\d °C$/);
});
