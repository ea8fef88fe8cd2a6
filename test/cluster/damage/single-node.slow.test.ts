import assert from 'node:assert/strict';
import { copyFileSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { Cluster } from '../../harness/cluster.js';
import { eventually } from '../../resilience/deadline.js';
import { AcknowledgedRecords } from './acknowledged-records.js';
import { damageFile } from './file-damage.js';

test(
  'single node: the scrub raises an alarm and keeps the damaged file, and a rolled-back catalogue is refused',
  { timeout: 240_000 },
  () =>
    Cluster.use('loopback', async (cluster) => {
      // One shard: the records are in lane 0.
      const node = await cluster.add(async ({ settings }) => void settings.push('runtime.shards=1', 'journal.scrub_interval=1s'));
      const records = new AcknowledgedRecords(1);
      await records.addTopic(node);
      await records.write(node, 40_000);
      const data = join(node.dataPath, 'journal/lane-0/segment-0000000001.data');
      damageFile(data, 'flip', '');
      const damaged = readFileSync(data);
      const alarms = (): unknown[] => node.warnings.filter(({ alarm }) => alarm === 'journal-damaged').map(({ subject }) => subject);
      await eventually('the alarm is raised', () => alarms().length > 0, 60_000);
      await records.write(node, 100);
      assert.deepEqual(alarms(), ['lane 0']);
      assert.deepEqual(readFileSync(data), damaged);

      const [catalogue, earlier] = [join(node.dataPath, 'metadata/table.mdb'), `${node.dataPath}-earlier`];
      copyFileSync(catalogue, earlier);
      await records.addTopic(node);
      await node.kill();
      damageFile(catalogue, 'roll back', earlier);
      await assert.rejects(node.start(), /RMQ-1027.*replaced by an earlier copy/s);
      node.crash = null;
    }),
);
