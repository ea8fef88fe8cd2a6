import assert from 'node:assert/strict';
import { cpSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { OFFSET_COMMIT } from '../../../../src/protocols/kafka/messages/offsets.js';
import { INIT_PRODUCER_ID, LIST_TRANSACTIONS } from '../../../../src/protocols/kafka/messages/transactions.js';
import { read, said } from '../../../clients/run-ctl.js';
import { connectClient } from '../../../clients/running-broker.js';
import { BrokerProcess } from '../../../harness/broker-process.js';
import { NO_ID } from '../../../protocols/kafka/requests.js';
import { loggedIn } from '../../../protocols/kafka/users.js';
import { eventually } from '../../../resilience/deadline.js';

const LOGIN = { protocolVersion: 5, username: 'plant@ann', password: 'secret' } as const;

async function createPlant(broker: BrokerProcess): Promise<void> {
  await said(broker, 'tenant', 'set', 'plant');
  await broker.ask({ verb: 'ask', question: 'mqtt-user-put', ask: { tenant: 'plant', name: 'ann', password: 'secret' } });
}

/** Leaves one of each kind of state, with the word in its name. */
async function populate(context: TestContext, broker: BrokerProcess, word: string): Promise<void> {
  const will = { topic: 'wills', payload: Buffer.from(word), retain: true, properties: { willDelayInterval: 600 } };
  const session = { ...LOGIN, clientId: word, clean: false, will, properties: { sessionExpiryInterval: 600 } };
  const device = await connectClient(context, broker.url, session);
  await device.subscribeAsync('commands/#', { qos: 1 });
  for (const topic of [`state/${word}`, 'state/shared']) await device.publishAsync(topic, word, { qos: 1, retain: true });
  await device.publishAsync(`$delayed/600/${word}`, word, { qos: 1 });
  await device.endAsync();
  const kafka = await loggedIn(broker.portOf('kafka.tcp'), 'plant@ann');
  const topics = [{ name: 'mqtt', topicId: NO_ID, partitions: [{ partitionIndex: 0, committedOffset: 1 }] }];
  await kafka.ask(OFFSET_COMMIT, 8, { groupId: word, memberId: '', topics });
  await kafka.ask(INIT_PRODUCER_ID, 4, { transactionalId: word, transactionTimeoutMs: 60_000 });
  kafka.close();
}

async function stateOf(broker: BrokerProcess): Promise<Record<string, string[]>> {
  const list = async (field: string, ...words: string[]): Promise<string[]> => {
    const { sessions, items = sessions } = await read(broker, ...words, 'list', '--tenant', 'plant');
    return items.map((item: Record<string, string>) => item[field]).sort();
  };
  const kafka = await loggedIn(broker.portOf('kafka.tcp'), 'plant@ann');
  const { transactionStates } = await kafka.ask(LIST_TRANSACTIONS, 0, { stateFilters: [], producerIdFilters: [] });
  kafka.close();
  return {
    retained: await list('topic', 'mqtt', 'retained'),
    delayed: await list('topic', 'mqtt', 'delayed'),
    sessions: await list('clientId', 'session'),
    groups: await list('group', 'group'),
    transactionalIds: transactionStates.map(({ transactionalId }) => transactionalId),
  };
}

function stateWith(word: string): Record<string, string[]> {
  return { retained: [`state/${word}`, 'state/shared'], delayed: [word], sessions: [word], groups: [word], transactionalIds: [word] };
}

test('a tenant with the name of a deleted one gets none of its state, even if no shard has purged that', async (context) => {
  const broker = await BrokerProcess.start(context, 'kafka.tcp.enabled=true', 'auth.anonymous=true');
  await createPlant(broker);
  await populate(context, broker, 'first');
  assert.deepEqual(await stateOf(broker), stateWith('first'));
  await broker.stop();
  const journal = join(broker.dataPath, 'journal');
  const copy = `${broker.dataPath}-journal`;
  context.after(() => rmSync(copy, { recursive: true, force: true }));
  assert.notDeepEqual(readdirSync(journal), []);
  cpSync(journal, copy, { recursive: true });

  await broker.start();
  await said(broker, 'tenant', 'delete', 'plant', '--with-everything', '--yes');
  for (const named of [{ username: 'plant@ann' }, { clientId: 'plant@device' }])
    await assert.rejects(connectClient(context, broker.url, { protocolVersion: 5, ...named }), /Not authorized/);
  await createPlant(broker);
  await broker.stop();
  // This is what a kill leaves if the catalogue has both changes, and the journal none of the purge.
  rmSync(journal, { recursive: true });
  cpSync(copy, journal, { recursive: true });

  await broker.start();
  await eventually('the old session has ended', async () => (await stateOf(broker)).sessions.length === 0);
  assert.deepEqual(Object.values(await stateOf(broker)).flat(), []);
  await populate(context, broker, 'second');
  await broker.kill();
  await broker.start();
  assert.deepEqual(await stateOf(broker), stateWith('second'));
});
