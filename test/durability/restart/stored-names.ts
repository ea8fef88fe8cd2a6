import assert from 'node:assert/strict';
import type { IPublishPacket } from 'mqtt-packet';
import { pack } from 'msgpackr';
import { homeOf } from '../../../src/broker/core/leadership/ports.js';
import { askControl } from '../../../src/launcher/control-client.js';
import { RawClient } from '../../clients/raw-client.js';
import { said } from '../../clients/run-ctl.js';
import { changeJournal } from '../offline-journal.js';
import type { Scene } from './shared-lives.js';

/* What is on the disk never keeps a shard from starting: names as long as they may be, and what no version would have written. */

const KEPT = { sessionExpiryInterval: 3600 };
const PLANT = { userProperties: { tenant: 'plant' } };
const LONG = 'w'.repeat(65_535);

/** Rows of sessions, as if an earlier process had written them. */
function plantRows(dataPath: string, rows: Readonly<Record<string, unknown>>): Promise<void> {
  return changeJournal(dataPath, (journal) => {
    for (const [key, row] of Object.entries(rows)) journal.group(homeOf(journal, key))?.table('session').put(key, pack(row));
  });
}

export const STORED_NAMES: readonly Scene[] = [
  [
    'stored names: wills, subscriptions and retained messages with topics of 65,535 bytes are there after a kill, in any tenant',
    async (context, lives) => {
      const ask = { name: 'plant', quotas: {}, comment: '' };
      await askControl(lives.broker.dataPath, { verb: 'ask', question: 'mqtt-tenant-put', ask }, 5_000);
      await said(lives.broker, 'amqp', 'vhost', 'put', 'plant', '--anonymous', 'allow');
      const ofPlant = { ...KEPT, ...PLANT };
      const connect = (clientId: string, properties: object, fields: object = {}): Promise<RawClient> =>
        RawClient.connect(context, lives.url, { clientId, clean: false, properties, ...fields });
      const will = { topic: LONG, payload: Buffer.from('gone'), qos: 1 as const, retain: true };
      for (const properties of [ofPlant, KEPT]) {
        const watcher = await connect('long-watcher', properties);
        await watcher.subscribe(LONG, 1);
        await connect('leaves', { ...properties, sessionExpiryInterval: 0 }, { will });
      }
      await lives.restart({
        whileDown: (dataPath) => plantRows(dataPath, { 'of-no-form': { uid: 7, subscriptions: 5 }, nothing: null }),
      });
      assert.equal(lives.broker.log.filter(({ event }) => event === 'stored.set-aside').length, 2, 'both rows are named');
      for (const properties of [ofPlant, KEPT]) {
        const watcher = await connect('long-watcher', properties);
        const { topic, payload } = (await watcher.hear('publish')) as IPublishPacket;
        assert.ok(topic === LONG && String(payload) === 'gone');
        const later = await connect('later', properties);
        await later.subscribe(LONG, 1);
        assert.equal((await later.hear('publish')).retain, true);
      }
      await connect('of-no-form', KEPT);
      assert.equal(lives.broker.log.filter(({ event }) => event === 'shard.died').length, 0);
    },
  ],
];
