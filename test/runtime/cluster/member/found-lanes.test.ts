import assert from 'node:assert/strict';
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { SILENT_LOGGER } from '../../../../src/base/logger.js';
import { REPLICA_LIMITS } from '../../../../src/journal/replication/limits.js';
import { encodeOperation, type Operation } from '../../../../src/journal/replication/operation.js';
import { ReplicaLog } from '../../../../src/journal/replication/replica-log.js';
import { splitOperation } from '../../../../src/journal/replication/split-row.js';
import { foundLanes, releaseLanes } from '../../../../src/runtime/cluster/member/found-lanes.js';
import { openLaneDisks } from '../../../../src/runtime/cluster/member/lane-disks.js';
import { SETTINGS_SCHEMA } from '../../../../src/settings/schema.js';

const KEY = Buffer.from('origin');
const put = (value: string): Operation => ({ kind: 'table', changes: [{ key: KEY, value: Buffer.from(value) }] });

test('release: a split that only one of two lanes has in its Raft log is completed for both, also when it is repeated', async (context) => {
  const dataPath = mkdtempSync(join(tmpdir(), 'robustmq-release-'));
  context.after(() => rmSync(dataPath, { recursive: true, force: true, maxRetries: 5 }));
  const settings = SETTINGS_SCHEMA.parse({ data_path: dataPath });
  const disks = openLaneDisks(settings, SILENT_LOGGER);
  await foundLanes(settings, 2, 1, SILENT_LOGGER);
  const logs = [[put('0 before'), splitOperation({ from: 2, to: 4 }), splitOperation({ from: 4, to: 4 }), put('0 after')], [put('1')]];
  for (const [lane, operations] of logs.entries()) {
    const log = new ReplicaLog(disks.openLog(lane), REPLICA_LIMITS);
    const entries = operations.map((operation, at) => ({
      index: 2 + at,
      term: 1,
      type: 'normal' as const,
      data: encodeOperation(operation),
    }));
    await new Promise<void>((resolve) => log.append(entries, resolve));
    await log.close();
  }

  assert.deepEqual(await releaseLanes(settings, 2, SILENT_LOGGER), { lanes: 4, missing: [] });
  assert.equal((await releaseLanes(settings, 2, SILENT_LOGGER)).lanes, 4);
  for (const [lane, origin] of ['0 after', '1', '0 before', '1'].entries()) {
    const store = disks.openCopy(lane);
    assert.equal(Buffer.from(store.table.get(KEY) ?? []).toString(), origin);
    await store.close();
  }
  assert.deepEqual(
    readdirSync(join(dataPath, 'journal')).filter((name) => name.startsWith('stag')),
    [],
  );
});
