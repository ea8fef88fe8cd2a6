import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Random } from '../../../src/base/random.js';
import { read, said } from '../../clients/run-ctl.js';
import { seededRandom } from '../../durability/run-options.js';
import { fetchFrom, WAIT_MS } from '../../durability/tiered-broker.js';
import { Cluster } from '../../harness/cluster.js';
import { eventually, pass } from '../../resilience/deadline.js';
import { NO_S3, startS3 } from '../../storage/objects/servers.js';
import { sizeOf } from './faults.js';
import { HAS_KCAT } from './kcat-load.js';
import type { Moment, StoreGate } from './store-gates.js';
import { TieredCluster } from './tiered-cluster.js';

const skip = NO_S3 || (!HAS_KCAT && 'kcat is not installed');
const ROUNDS = sizeOf('TIERING_KILL_ROUNDS', 1, 20);

interface Kill {
  /** The leader is killed while it has a request held at each of these moments. */
  readonly deletion: Moment;
  readonly uploads: readonly Moment[];
  /** The last thing that happens before the kill. */
  lastly?(tiered: TieredCluster, gate: StoreGate, random: Random): Promise<void>;
}

/*
  Starting a node again is what takes the time, so each kill interrupts several log groups, each at another step. Every kill finds records
  that are in a committed manifest and could be evicted.
*/
const KILLS: readonly Kill[] = [
  // One object is packed, one is stored and not verified, and one has left the manifest. Nothing has been evicted yet.
  { deletion: 'before DELETE', uploads: ['before PUT', 'after PUT'] },
  // One object is read back, and one is deleted but still has its row. The evicted segments are removed within about two seconds.
  {
    deletion: 'after DELETE',
    uploads: ['after GET'],
    async lastly(tiered, _gate, random) {
      await tiered.evict();
      await pass(random.nextFraction() ** 2 * 2500);
    },
  },
  // The rows of an eviction, of a verified object and of a deletion are on their way to the other copies, or have just arrived.
  {
    deletion: 'after DELETE',
    uploads: ['after GET'],
    async lastly(tiered, gate, random) {
      await tiered.evict();
      gate.open('pass');
      await pass(random.nextFraction() ** 2 * 40);
    },
  },
];

/** @returns how many leads went to another node. */
async function killLeaders(cluster: Cluster, tiered: TieredCluster, random: Random): Promise<number> {
  let moved = 0;
  let starting: Promise<unknown> = Promise.resolve();
  for (let round = 0; round < ROUNDS; round += 1)
    for (const { deletion, uploads, lastly } of KILLS) {
      const [{ node, lanes }] = await Promise.all([tiered.catchLeader(deletion, uploads), starting]);
      await lastly?.(tiered, tiered.gateOf(node), random);
      await node.kill();
      tiered.gateOf(node).open('drop');
      const haveMoved = async (): Promise<boolean> =>
        (await tiered.node.lanes()).lanes.every(({ leader }) => leader !== null && leader !== node.name);
      await eventually(`the leads of ${node.name} move`, haveMoved, WAIT_MS);
      moved += lanes.length;
      starting = node.start();
    }
  await starting;
  await cluster.healthy();
  return moved;
}

/** @returns the number of objects. */
async function expectAgreement(tiered: TieredCluster): Promise<number> {
  const { node } = tiered;
  let objects = 0;
  const agrees = async (): Promise<boolean> => {
    await pass(500);
    const { expired, orphans, waiting } = await read(node, 'storage', 'gc');
    const [all, brief] = [await read(node, 'storage', 'status'), await read(node, 'storage', 'status', 'brief')];
    objects = all.objects;
    return expired + orphans + waiting + all.lagBytes + brief.remoteBytes === 0 && objects === (await tiered.objectsInStore());
  };
  await eventually('everything is uploaded, and the store has only the objects of the manifests', agrees, WAIT_MS);
  assert.match(await said(node, 'storage', 'verify'), new RegExp(`^OK: ${objects.toLocaleString('en-US')} intact`));
  return objects;
}

test(`cluster faults: manifests and store agree after ${ROUNDS * KILLS.length} kills of leaders between the steps of tiering`, {
  skip,
}, async (context) => {
  const random = seededRandom();
  context.diagnostic(`TEST_SEED=${random.seed}`);
  const s3 = await startS3();
  context.after(() => s3.stop());
  await Cluster.use('loopback', async (cluster) => {
    const tiered = new TieredCluster(cluster, s3);
    context.after(() => tiered.stop());
    await tiered.start();
    const moved = await killLeaders(cluster, tiered, random);
    const objects = await expectAgreement(tiered);
    await tiered.evict();
    const isEvicted = async (): Promise<boolean> => {
      const { localBytes, remoteBytes } = (await read(tiered.node, 'storage', 'status', 'history')).streams[0];
      return localBytes < remoteBytes;
    };
    await eventually('records have to be read from the store', isEvicted, WAIT_MS);
    // A message with QoS 1 may be stored twice when its lead moves.
    const found = new Set(await fetchFrom(tiered.node.kafkaAddress));
    assert.ok(!found.has(-1), 'no record is changed');
    const lost = tiered.acknowledged.filter((number) => !found.has(number));
    assert.deepEqual(lost, []);
    context.diagnostic(
      `${moved} leads moved; ${objects} objects are intact; ${tiered.acknowledged.length} acknowledged records were read back`,
    );
  });
});
