import assert from 'node:assert/strict';
import { resolve } from 'node:path';
import { type TestContext, test } from 'node:test';
import { PRODUCT_VERSION } from '../../../src/base/version.js';
import { seededRandom } from '../../durability/run-options.js';
import { Cluster } from '../../harness/cluster.js';
import { ROOT } from '../../source-files.js';
import { Load } from './load.js';

/** A built checkout of the latest release, to upgrade from. Without it, the rolling restart has this build on both sides. */
const OLD_BUILD = resolve(process.env.CLUSTER_OLD_BUILD ?? ROOT);

function seedOf(context: TestContext): number {
  const random = seededRandom();
  context.diagnostic(`TEST_SEED=${random.seed}`);
  return random.below(2 ** 30);
}

test('cluster faults: under load all nodes are upgraded one by one, and two lost disks are replaced by empty nodes', (context) =>
  Cluster.use('loopback', async (cluster) => {
    await cluster.startThree(OLD_BUILD);
    const [first, second, third] = cluster.members;
    await Load.run(context, cluster, seedOf(context), async (load) => {
      for (const node of [first, second, third])
        await load.disturb(async () => {
          if (process.env.CLUSTER_OLD_BUILD !== undefined)
            assert.notEqual((await node.status()).version, PRODUCT_VERSION, 'CLUSTER_OLD_BUILD must be a build of an earlier version');
          await node.stop();
          node.build = ROOT;
          await node.start();
          assert.equal((await node.status()).version, PRODUCT_VERSION);
        });
      for (const node of [first, second])
        await load.disturb(async () => {
          await load.machine.nextAcknowledgement();
          await node.kill();
          node.loseDisk();
          await cluster.beginRemoval(node);
          await cluster.add();
        });
      // The last readers must find everything in the copies that were filled.
      await load.disturb(() => cluster.remove(third));
    });
  }));
