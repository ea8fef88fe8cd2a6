import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { connectClient, connectInbox } from '../clients/running-broker.js';
import { DurableBroker } from '../durability/durable-broker.js';
import { eventually } from '../resilience/deadline.js';
import { NO_BROWSER, openDashboard } from './open-page.js';

const CTL = fileURLToPath(new URL('../../src/ctl.js', import.meta.url));
const MESSAGES = 37;

test('dashboard: its numbers are those of /metrics and of robust-ctl', { skip: NO_BROWSER }, async (context) => {
  const broker = await DurableBroker.start(context, 'http.enabled=true', 'http.port=0');
  const ctl = async (...words: string[]) =>
    JSON.parse((await promisify(execFile)(process.execPath, [CTL, ...words, '--data-path', broker.dataPath, '-o', 'json'])).stdout);
  await (await connectClient(context, broker.url, { clientId: 'away', clean: false })).endAsync();
  for (const clientId of ['a', 'b']) await (await connectInbox(context, broker.url, { clientId })).client.subscribeAsync('t', { qos: 1 });
  const sender = await connectClient(context, broker.url, { clientId: 'sender' });
  for (let i = 0; i < MESSAGES; i += 1) await sender.publishAsync('t', 'x', { qos: 1 });
  const link = new URL((await ctl('dashboard')).url);
  const { page } = await openDashboard(context, { httpAddress: link.host, dashboardUrl: () => link.href });
  const metric = async (name: string): Promise<number> => {
    const lines = (await (await fetch(`${link.origin}/metrics`)).text()).split('\n').filter((line) => line.startsWith(`robustmq_${name}{`));
    return lines.reduce((sum, line) => sum + Number(line.split(' ').at(-1)), 0);
  };

  await page.getByRole('button', { name: /^Connections 3 4 sessions$/ }).waitFor();
  const { totals } = await ctl('overview');
  assert.deepEqual([totals.connections, totals.sessions, await metric('connections'), await metric('sessions')], [3, 4, 3, 4]);

  for (const [clientId, label, field] of [
    ['sender', 'In, total', 'messagesIn'],
    ['a', 'Out, total', 'messagesOut'],
  ]) {
    await page.getByRole('link', { name: 'Clients', exact: true }).click();
    await page.getByRole('link', { name: clientId, exact: true }).click();
    await page.locator('.facts > div', { hasText: `${label}${MESSAGES} messages` }).waitFor();
    const { items } = await ctl('mqtt', 'client', 'list', '--match', clientId);
    assert.equal(items[0][field], MESSAGES);
  }
  await eventually('the metrics have all that was sent', async () => (await metric('messages_sent_total')) === 2 * MESSAGES);
  assert.equal(await metric('messages_received_total'), MESSAGES);
});
