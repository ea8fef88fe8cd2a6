import assert from 'node:assert/strict';
import { test } from 'node:test';
import { USER_PUT } from '../../../src/admin/questions/mqtt-access.js';
import { TENANTS } from '../../../src/admin/questions/mqtt-rules.js';
import { ALTER_CLIENT_QUOTAS, DESCRIBE_CLIENT_QUOTAS } from '../../../src/protocols/kafka/messages/quotas.js';
import { FETCH, PRODUCE } from '../../../src/protocols/kafka/messages/records.js';
import { METADATA } from '../../../src/protocols/kafka/messages/topics.js';
import { eventually } from '../../resilience/deadline.js';
import type { KafkaClient } from './kafka-client.js';
import { batchOf, fetchOf, metadataOf, produceOf } from './requests.js';
import { loggedIn, withUsers } from './users.js';

const NOT_SUPERUSER = 31;
const INVALID = 42;

type Names = Readonly<Record<string, string | null>>;

function entityOf(names: Names) {
  return Object.entries(names).map(([entityType, entityName]) => ({ entityType, entityName }));
}

async function set(client: KafkaClient, names: Names, key: string, value: number | null): Promise<readonly [number, string | null]> {
  const ops = [{ key, value: value ?? 0, remove: value === null }];
  const { entries } = await client.ask(ALTER_CLIENT_QUOTAS, 1, { entries: [{ entity: entityOf(names), ops }], validateOnly: false });
  return [entries[0].errorCode, entries[0].errorMessage];
}

async function shown(client: KafkaClient, components: readonly [string, number, string | null][], strict = false): Promise<object[]> {
  const asked = components.map(([entityType, matchType, match]) => ({ entityType, matchType, match }));
  const { errorCode, entries } = await client.ask(DESCRIBE_CLIENT_QUOTAS, 1, { components: asked, strict });
  assert.equal(errorCode, 0);
  return (entries ?? []).map(({ entity, values }) => [
    Object.fromEntries(entity.map(({ entityType, entityName }) => [entityType, entityName])),
    Object.fromEntries(values.map(({ key, value }) => [key, value])),
  ]);
}

test('kafka quotas: superusers set and see them, and what there is not is refused by name', async () => {
  const { operator, port } = await withUsers();
  await operator.ask(USER_PUT, { name: 'root', password: 'secret', isSuperuser: true });
  const [root, alice] = [await loggedIn(port, 'root'), await loggedIn(port, 'alice')];
  assert.equal((await set(alice, { user: 'alice' }, 'producer_byte_rate', 1))[0], NOT_SUPERUSER);
  assert.equal((await alice.ask(DESCRIBE_CLIENT_QUOTAS, 0, { components: [], strict: false })).errorCode, NOT_SUPERUSER);
  assert.deepEqual(await set(root, { user: 'alice' }, 'producer_byte_rate', 1000), [0, null]);
  assert.deepEqual(await set(root, { user: 'alice' }, 'consumer_byte_rate', 2000), [0, null]);
  assert.deepEqual(await set(root, { user: null, 'client-id': 'c' }, 'consumer_byte_rate', 3000), [0, null]);
  assert.deepEqual(await set(root, { user: 'alice' }, 'request_percentage', 50), [
    INVALID,
    'request_percentage is not supported; the supported quotas are producer_byte_rate and consumer_byte_rate',
  ]);
  assert.match((await set(root, { ip: '10.0.0.1' }, 'connection_creation_rate', 5))[1] ?? '', /mqtt\.limits\.address/);
  assert.equal((await set(root, { user: 'alice' }, 'producer_byte_rate', 0.5))[0], INVALID);

  const ofAlice = [{ user: 'alice' }, { producer_byte_rate: 1000, consumer_byte_rate: 2000 }];
  const ofEach = [{ user: null, 'client-id': 'c' }, { consumer_byte_rate: 3000 }];
  assert.deepEqual(await shown(root, []), [ofEach, ofAlice]);
  assert.deepEqual(await shown(root, [['user', 0, 'alice']]), [ofAlice]);
  assert.deepEqual(await shown(root, [['user', 1, null]]), [ofEach]);
  assert.deepEqual(await shown(root, [['user', 2, null]]), [ofEach, ofAlice]);
  assert.deepEqual(await shown(root, [['user', 2, null]], true), [ofAlice]);
  assert.deepEqual(await shown(root, [['ip', 2, null]]), []);
  for (const rate of ['producer_byte_rate', 'consumer_byte_rate']) await set(root, { user: 'alice' }, rate, null);
  await set(root, { user: null, 'client-id': 'c' }, 'consumer_byte_rate', null);
  assert.deepEqual(await shown(root, []), []);
  for (const client of [root, alice]) client.close();
});

test('kafka quotas: who sends or gets more than it may is answered at once, hears how long, and is not read for so long', async () => {
  const { operator, port } = await withUsers();
  await operator.ask(USER_PUT, { name: 'root', password: 'secret', isSuperuser: true });
  const [root, alice, bob] = [await loggedIn(port, 'root'), await loggedIn(port, 'alice'), await loggedIn(port, 'bob')];
  await root.ask(METADATA, 12, metadataOf(['slow'], true));
  const batch = batchOf('x'.repeat(15_000));
  const produce = async (client: KafkaClient): Promise<number> => {
    const { throttleTimeMs, responses } = await client.ask(PRODUCE, 9, produceOf('slow', 0, batch));
    assert.equal(responses[0].partitionResponses[0].errorCode, 0);
    return throttleTimeMs;
  };
  const fetch = async (client: KafkaClient): Promise<number> => (await client.ask(FETCH, 11, fetchOf('slow', 0, 0))).throttleTimeMs;
  assert.deepEqual([await produce(alice), await fetch(alice)], [0, 0]);

  await set(root, { user: 'alice' }, 'producer_byte_rate', 10_000);
  let waitMs = 0;
  await eventually('the quota counts', async () => {
    waitMs = await produce(alice);
    return waitMs > 0;
  });
  const startMs = Date.now();
  assert.ok((await alice.ask(METADATA, 12, metadataOf(['slow']))).topics.length === 1);
  assert.ok(Date.now() - startMs >= waitMs / 2, 'it was not read meanwhile');
  assert.deepEqual([await produce(bob), await fetch(alice)], [0, 0], 'neither others nor what it gets');
  await set(root, { user: 'alice' }, 'producer_byte_rate', null);
  await set(root, { user: null }, 'consumer_byte_rate', 10_000);
  await eventually('the other quota counts', async () => (await fetch(bob)) > 0);
  const { responses } = await bob.ask(FETCH, 11, fetchOf('slow', 0, 0));
  const length = responses[0].partitions[0].records?.length ?? 0;
  assert.ok(length >= batch.length && length < 2 * batch.length, 'one batch, and not all that there are: the client would wait for long');
  await set(root, { user: null }, 'consumer_byte_rate', null);

  const unlimited = {
    ...{ connections: 0, messagesPerSecond: 0, bytesPerSecond: 0, sessions: 0 },
    ...{ subscriptions: 0, retained: 0, storageBytes: 0, streams: 0 },
  };
  await operator.ask(TENANTS.put, { name: 'default', quotas: { ...unlimited, messagesPerSecond: 2 } });
  const late = await loggedIn(port, 'bob');
  await eventually('the quota of the tenant counts', async () => (await produce(late)) > 0);
  await operator.ask(TENANTS.put, { name: 'default', quotas: unlimited });
  for (const client of [root, alice, bob, late]) client.close();
});
