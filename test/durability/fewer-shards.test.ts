import assert from 'node:assert/strict';
import { test } from 'node:test';
import { pack, unpack } from 'msgpackr';
import { z } from 'zod';
import { RawClient } from '../clients/raw-client.js';
import { DurableBroker } from './durable-broker.js';
import { changeJournal } from './offline-journal.js';

const ROW = z.looseObject({ claimedAtMs: z.number() });
const FIELDS = { clientId: 'twin', clean: false, properties: { sessionExpiryInterval: 3600 } };

test('fewer shards: of a session that two shards have rows of, since it was on its way, the later ones count', async (context) => {
  const broker = new DurableBroker();
  context.after(() => broker.dispose());
  broker.set('runtime.shards=2'); // Two shards: each gets rows of the session.
  await broker.start();
  const client = await RawClient.connect(context, broker.url, FIELDS);
  await client.subscribe('m', 1);
  client.say({ cmd: 'disconnect' });
  await client.closed();
  const publisher = await RawClient.connect(context, broker.url);
  await publisher.publish({ topic: 'm' }, 1);
  await broker.kill();

  await changeJournal(broker.dataPath, [0, 1], ({ sessionGroups }) => {
    const rowOf = (table: string): Uint8Array => {
      const bytes = sessionGroups.map((home) => home.table(table).get('twin')).find((found) => found !== undefined);
      assert.ok(bytes !== undefined);
      return bytes.slice();
    };
    const progress = rowOf('progress');
    const session = ROW.parse(unpack(rowOf('session')));
    const earlier = { ...session, claimedAtMs: session.claimedAtMs - 1, subscriptions: [] };
    for (const [at, home] of sessionGroups.entries()) {
      home.table('progress').put('twin', progress);
      home.table('session').put('twin', pack(at === 0 ? session : earlier));
    }
  });

  broker.set('runtime.shards=1'); // One shard: it finds the rows of both.
  await broker.start();
  const back = await RawClient.connect(context, broker.url, FIELDS);
  await back.hear('publish');
});
