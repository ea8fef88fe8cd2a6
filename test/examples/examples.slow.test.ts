import assert from 'node:assert/strict';
import { execFile, spawn } from 'node:child_process';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { connectAsync } from 'mqtt';
import { parser } from 'mqtt-packet';
import { launchChromium } from '../../bench/macro/dashboard/open-pages.js';
import { NO_BROWSER, openPlainPage } from '../dashboard/open-page.js';
import { blocksOf } from '../docs/code-blocks.js';
import { eventually } from '../resilience/deadline.js';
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

test("examples: the live page shows only its customer's devices, and outlasts its token and a restart", { skip: NO_BROWSER }, async (t) => {
  const program = spawn(process.execPath, ['live-page.js', '5'], { ...OPTIONS, stdio: ['pipe', 'pipe', 'inherit'] });
  t.after(() => program.kill('SIGINT'));
  const lines = createInterface(program.stdout)[Symbol.asyncIterator]();
  const address = String((await lines.next()).value).replace('Open ', '');
  const page = await openPlainPage(t);
  /** The reason codes of the broker's DISCONNECT packets. */
  const endings: number[] = [];
  page.on('websocket', (socket) => {
    const packets = parser({ protocolVersion: 5 }).on(
      'packet',
      (packet) => packet.cmd === 'disconnect' && endings.push(packet.reasonCode ?? 0),
    );
    socket.on('framereceived', ({ payload }) => packets.parse(Buffer.from(payload)));
  });
  const reading = page.getByRole('row', { name: 'celsius' }).getByRole('cell').last();
  const expectLive = async (): Promise<void> => {
    await page.getByText('Live', { exact: true }).waitFor();
    // The first change may be the last stored value.
    for (let changes = 0; changes < 2; changes += 1) {
      const shown = await reading.textContent();
      await eventually('a new reading is shown', async () => (await reading.textContent()) !== shown, 90_000);
    }
    assert.deepEqual((await page.locator('td:first-child').allTextContents()).sort(), ['c/acme/boiler/celsius', 'c/acme/boiler/firmware']);
  };

  await page.goto(address);
  await expectLive();
  await eventually('the token has expired', () => endings.includes(0xa0), 90_000);
  await expectLive();
  program.stdin.write('\n');
  assert.equal((await lines.next()).value, 'The broker has restarted');
  await expectLive();

  // The firmware was published once, before the restart. A wider filter shows no more, and another customer's is refused.
  const { url, token } = (await (await fetch(address.replace('/?', '/token?'))).json()) as { url: string; token: string };
  const client = await connectAsync(url, { protocolVersion: 5, username: 'acme-viewer', password: token, reconnectPeriod: 0 });
  t.after(() => client.end(true));
  await assert.rejects(client.subscribeAsync('$latest/c/globex/#'), { message: 'Subscribe error: Not authorized' });
  const topics: string[] = [];
  await client.on('message', (topic) => topics.push(topic)).subscribeAsync('$latest/c/#');
  await eventually('the last values and two new ones have arrived', () => topics.length >= 4);
  assert.deepEqual([...new Set(topics)].sort(), ['c/acme/boiler/celsius', 'c/acme/boiler/firmware']);
});
