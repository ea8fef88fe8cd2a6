import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import mqttPacket from 'mqtt-packet';
import { pack, unpack } from 'msgpackr';
import { homeOf } from '../../src/broker/core/leadership/ports.js';
import { sessionRowOf } from '../../src/broker/topics/sessions/rows.js';
import { formerGroupOfLane } from '../../src/journal/placement.js';
import type { ShardJournal } from '../../src/journal/shard-journal.js';
import { RawClient } from '../clients/raw-client.js';
import { BrokerProcess } from '../harness/broker-process.js';
import { changeJournal } from './offline-journal.js';

const FIELDS = { clientId: 'twin', clean: false, properties: { sessionExpiryInterval: 3600 } };

function willOnly(payload: string): object {
  const will = { topic: 'm', payload: Buffer.from(payload), qos: 1, retain: false, delaySeconds: 0, properties: Buffer.alloc(0) };
  return { uid: 0, version: 5, will, claimedAtMs: 0, expirySeconds: 0, endsAtMs: 0, subscriptions: [], willAtMs: 0 };
}

/** Lays the rows out as format 8 had them after a crash, while the session was moving between shards. */
function plantLaneRows(journal: ShardJournal): void {
  const put = (lane: number, table: string, key: string, value: unknown): void =>
    journal.group(formerGroupOfLane(lane))?.table(table).put(key, pack(value));
  const take = (table: string): Uint8Array => {
    const rows = journal.group(homeOf(journal, 'twin'))?.table(table);
    const value = new Uint8Array(rows?.get('twin') ?? assert.fail('the home has the row'));
    rows?.delete('twin');
    return value;
  };
  const session = sessionRowOf(take('session')) ?? assert.fail('the row is readable');
  const progress: unknown = unpack(take('progress'));
  take('holder'); // Format 8 had no holders, and no sleeping sessions.
  put(0, 'session', 'twin', { ...session, claimedAtMs: session.claimedAtMs - 1, subscriptions: [] });
  put(1, 'session', 'twin', session);
  for (const lane of [0, 1]) put(lane, 'progress', 'twin', progress);
  put(2, 'session', 'twin', willOnly('beside a session'));
  put(0, 'session', 'device', willOnly('first of two'));
  put(2, 'session', 'device', willOnly('second of two'));
  const publish = { cmd: 'publish', topic: 'm', payload: 'under way', qos: 1, messageId: 1, dup: false, retain: false } as const;
  put(1, 'will-under-way', '1.1', ['default', mqttPacket.generate(publish, { protocolVersion: 5 })]);
}

test('lane groups: of the rows that format 8 had of a session the later count, and each will is published once', async (context) => {
  const broker = await BrokerProcess.start(context);
  const client = await RawClient.connect(context, broker.url, FIELDS);
  await client.subscribe('m', 1);
  client.say({ cmd: 'disconnect' });
  await client.closed();
  await (await RawClient.connect(context, broker.url)).publish({ topic: 'm', payload: 'waited' }, 1);
  await broker.stop();
  await changeJournal(broker.dataPath, plantLaneRows);
  const shape = join(broker.dataPath, 'journal/shape.json');
  writeFileSync(shape, JSON.stringify({ ...JSON.parse(readFileSync(shape, 'utf8')), format: 8 }));

  await broker.start();
  await broker.kill();
  await broker.start();
  assert.equal(broker.log.filter(({ event }) => event === 'journal.migrated').length, 1);
  const back = await RawClient.connect(context, broker.url, FIELDS);
  await back.until(() => back.publishes.length >= 5, 'the message and the wills');
  await (await RawClient.connect(context, broker.url)).publish({ topic: 'm', payload: 'mark' }, 1);
  await back.until(() => back.publishes.at(-1)?.payload.toString() === 'mark', 'the mark');
  const payloads = back.publishes.map(({ payload }) => payload.toString());
  assert.deepEqual(payloads.sort(), ['beside a session', 'first of two', 'mark', 'second of two', 'under way', 'waited']);
});
