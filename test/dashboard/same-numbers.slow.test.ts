import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { connectClient, connectInbox } from '../clients/running-broker.js';
import { BrokerProcess } from '../harness/broker-process.js';
import { eventually } from '../resilience/deadline.js';
import { commitOffsets } from '../runtime/operations/operators/answers/consumer-rig.js';
import { dialKafka, produce } from './demo-kafka.js';
import { NO_BROWSER, openDashboard } from './open-page.js';

const CTL = fileURLToPath(new URL('../../src/ctl.js', import.meta.url));
const MESSAGES = 37;
const RESERVED = 5;
const RECORDS = 23;
const LAG = 19;

test('dashboard: its numbers are those of /metrics and of robust-ctl', { skip: NO_BROWSER }, async (context) => {
  const broker = await BrokerProcess.start(context, 'http.enabled=true', 'http.port=0', 'kafka.tcp.enabled=true', 'kafka.tcp.port=0');
  const ctl = async (...words: string[]) =>
    JSON.parse((await promisify(execFile)(process.execPath, [CTL, ...words, '--data-path', broker.dataPath, '-o', 'json'])).stdout);
  await (await connectClient(context, broker.url, { clientId: 'away', clean: false })).endAsync();
  for (const clientId of ['a', 'b']) await (await connectInbox(context, broker.url, { clientId })).client.subscribeAsync('t', { qos: 1 });
  const sender = await connectClient(context, broker.url, { clientId: 'sender' });
  for (let i = 0; i < MESSAGES; i += 1) await sender.publishAsync('t', 'x', { qos: 1 });
  for (let i = 0; i < RESERVED; i += 1) await sender.publishAsync('$SYS/mine', 'x');
  const producer = dialKafka(broker.portOf('kafka.tcp'), 'producer');
  context.after(() => producer.close());
  await ctl('stream', 'create', 'orders', '--partitions', '1');
  await produce(producer, 'orders', 0, Array(RECORDS).fill({ key: 'k', value: 'v' }));
  await commitOffsets(producer, 'billing', 'orders', [RECORDS - LAG]);
  const link = new URL((await ctl('dashboard')).url);
  const { page } = await openDashboard(context, { httpAddress: link.host, dashboardUrl: () => link.href });
  const metric = async (name: string): Promise<number> => {
    const lines = (await (await fetch(`${link.origin}/metrics`)).text())
      .split('\n')
      .filter((line) => new RegExp(`^robustmq_${name}[{ ]`).test(line));
    return lines.reduce((sum, line) => sum + Number(line.split(' ').at(-1)), 0);
  };

  const shows = (text: string): Promise<void> => page.locator('.stats > div', { hasText: text }).waitFor();
  await shows('Connections43 MQTT · 1 Kafka');
  await shows(`Consumer lag${LAG}unread`);
  await page
    .getByRole('row', { name: 'reserved-topic' })
    .getByRole('cell', { name: String(RESERVED), exact: true })
    .waitFor();
  assert.deepEqual([await metric('kafka_group_lag'), await metric('messages_dropped_total')], [LAG, RESERVED]);
  const { totals, disk, alarms } = await ctl('overview');
  assert.deepEqual([disk.totalBytes, alarms], [await metric('disk_total_bytes'), await metric('alarms_active')]);
  await eventually('the page shows the disk use of the metrics', async () => {
    const percent = Math.round((100 * (await metric('disk_used_bytes'))) / disk.totalBytes);
    return (await page.locator('.stats > div', { hasText: `Disk used${percent} %` }).count()) === 1;
  });
  assert.deepEqual([totals.connections, totals.sessions, await metric('connections'), await metric('sessions')], [4, 4, 4, 4]);

  for (const [clientId, label, field, total] of [
    ['sender', 'Messages in', 'messagesIn', MESSAGES + RESERVED],
    ['a', 'Messages out', 'messagesOut', MESSAGES],
    ['producer', 'Messages in', 'messagesIn', RECORDS],
  ] as const) {
    await page.getByRole('link', { name: 'Clients', exact: true }).click();
    await page.getByRole('link', { name: clientId, exact: true }).click();
    await page.locator('.stats > div', { hasText: new RegExp(`^${label}.*, ${total} in total$`) }).waitFor();
    const listed = await ctl('client', 'list', '--match', clientId);
    assert.equal(listed.items[0]?.[field], total, `${clientId} in ${JSON.stringify(listed)}`);
  }
  await eventually('the metrics have all that was sent', async () => (await metric('messages_sent_total')) === 2 * MESSAGES);
  assert.equal(await metric('messages_received_total'), MESSAGES + RESERVED + RECORDS);
});
