import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createRequire } from 'node:module';
import { type AddressInfo, connect, createServer } from 'node:net';
import { after, before, type TestContext, test } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { connectAsync } from 'mqtt';
import { launchChromium } from '../../../bench/macro/dashboard/open-pages.js';
import { NO_BROWSER } from '../../dashboard/open-page.js';
import { BrokerProcess } from '../../harness/broker-process.js';
import { skipFileIf } from '../../harness/requirements.js';

skipFileIf(NO_BROWSER);

const READINGS = 300;
const PAUSE_MS = 20;
const SENSORS = [
  ['temperature', 'C', 21],
  ['humidity', '%', 45],
  ['pressure', 'hPa', 1013],
  ['voltage', 'V', 230],
  ['power', 'W', 800],
] as const;
const LISTENERS = ['ws', 'wss'].flatMap((kind) =>
  [false, true].map((compression) => ({ name: `${kind}-${compression}`, kind, port: 0, compression })),
);

const broker = new BrokerProcess({ settings: ['security.profile=open', `mqtt.listeners=${JSON.stringify(LISTENERS)}`] });
before(() => broker.start());
after(() => broker.dispose());

/** The readings of one customer's 20 devices, with five sensors each, in an irregular order. */
function readings(): (readonly [topic: string, payload: string])[] {
  let state = 1;
  const below = (limit: number): number => {
    state = (state * 48_271) % 0x7fffffff;
    return state % limit;
  };
  return Array.from({ length: READINGS }, (_, index) => {
    const number = 140 + below(20);
    const device = `dev-0${number}`;
    const [sensor, unit, usual] = SENSORS[below(SENSORS.length)];
    const value = Number((usual * (0.9 + below(2000) / 10_000)).toFixed(2));
    const ts = 1_799_000_000_000 + index * PAUSE_MS + below(PAUSE_MS);
    const reading = { device, sensor, value, unit, ts, seq: Math.floor(index / 100), battery: 90 - (number % 40), rssi: -60 - below(20) };
    return [`c/cust007/${device}/up/t/${sensor}`, JSON.stringify(reading)];
  });
}

/** Returns the bytes of TCP payload that Chromium receives for each reading. They are published one by one, 50 a second. */
async function bytesPerReading(context: TestContext, kind: string, compression: boolean): Promise<number> {
  let bytes = 0;
  const relay = createServer({ noDelay: true }, (page) => {
    const socket = connect({ host: '127.0.0.1', port: broker.portOf(`${kind}-${compression}`), noDelay: true });
    socket.on('data', (chunk) => {
      bytes += chunk.length;
    });
    page.on('error', () => socket.destroy()).pipe(socket);
    socket.on('error', () => page.destroy()).pipe(page);
  }).listen(0, '127.0.0.1');
  await once(relay, 'listening');
  await using browser = await launchChromium();
  context.after(() => relay.close());
  const page = await browser.newPage({ ignoreHTTPSErrors: true });
  await page.addScriptTag({ path: createRequire(import.meta.url).resolve('mqtt/dist/mqtt.min') });
  await page.evaluate(`(async () => {
    globalThis.client = await mqtt.connectAsync('${kind}://127.0.0.1:${(relay.address() as AddressInfo).port}/mqtt', { protocolVersion: 5 }, false);
    globalThis.received = [];
    client.on('message', (topic, payload) => received.push([topic, String(payload)]));
    await client.subscribeAsync('c/cust007/#');
  })()`);
  const device = await connectAsync(broker.url);
  context.after(() => device.end(true));
  const sent = readings();
  const bytesBefore = bytes;
  const beganMs = performance.now();
  for (const [index, [topic, payload]] of sent.entries()) {
    const aheadMs = beganMs + index * PAUSE_MS - performance.now();
    if (aheadMs > 0) await delay(aheadMs);
    device.publish(topic, payload);
  }
  await page.waitForFunction(`received.length === ${READINGS}`);
  assert.deepEqual(await page.evaluate('received'), sent);
  const each = (bytes - bytesBefore) / READINGS;
  context.diagnostic(`${kind}, compression = ${compression}: ${each.toFixed(1)} bytes for each reading`);

  // Chromium compresses what it sends too.
  await device.subscribeAsync('command');
  const command = JSON.stringify(sent);
  const arrived = new Promise<string>((resolve) => device.once('message', (_topic, payload) => resolve(String(payload))));
  await page.evaluate(`client.publishAsync('command', JSON.stringify(received), { qos: 1 }).then(() => {})`);
  assert.equal(await arrived, command);
  return each;
}

for (const kind of ['ws', 'wss']) {
  test(`Chromium over ${kind}: a reading takes at most 40 bytes with compression, and over 150 without`, async (context) => {
    assert.ok((await bytesPerReading(context, kind, true)) <= 40);
    assert.ok((await bytesPerReading(context, kind, false)) > 150);
  });
}
