import assert from 'node:assert/strict';
import { writeSync } from 'node:fs';
import { finishNow } from '../../src/base/task.js';
import { foundLane } from '../../src/journal/replication/founding.js';
import { LaneReplica } from '../../src/journal/replication/lane-replica.js';
import { REPLICA_LIMITS } from '../../src/journal/replication/limits.js';
import type { ReplicaHost } from '../../src/journal/replication/ports.js';
import { readReplicaFiles } from '../../src/journal/replication/replica-files.js';
import type { SegmentEntry, SegmentStore } from '../../src/storage/ports.js';
import { disksAt, HOST, SELF } from '../journal/replication/member-files.js';
import { entryOf } from '../journal/replication/stores.js';

/*
  Runs the only copy of a lane, so that no other copy can hide a loss. It checks all stored commits and prints their number. Then it
  appends until it is killed, and prints the number of each acknowledged commit.
*/
const GROUPS = [0, 1];
const COMMITS_PER_SEGMENT = 60;
const ENTRY_BYTES = [4000, 100, 2500, 2500, 2500, 140_000, 100, 20_000, 2500, 2500, 4000];
const LIMITS = { ...REPLICA_LIMITS, logSegmentBytes: 2 ** 20, applyBytes: 2 ** 19 };

function entryAt(group: number, index: number): SegmentEntry {
  return entryOf(group, index, ENTRY_BYTES[index % ENTRY_BYTES.length]);
}

function countCommits(store: SegmentStore): number {
  const counts = GROUPS.map(() => 0);
  for (const { id } of store.list())
    store.open(id).scan((group, _index, bytes) => {
      counts[group] += 1;
      assert.equal(Buffer.compare(bytes, entryAt(group, counts[group]).bytes), 0, `commit ${counts[group]} is missing or damaged`);
      return true;
    });
  assert.equal(counts[0], counts[1], 'a commit is stored whole or not at all');
  return counts[0];
}

async function appendForever(store: SegmentStore): Promise<void> {
  const stored = countCommits(store);
  writeSync(1, `${stored}\n`);
  const last = store.list().at(-1);
  let segment = last === undefined ? store.create(1) : store.reopen(last.id);
  for (let index = stored + 1; ; index += 1) {
    if (index % COMMITS_PER_SEGMENT === 0) {
      const full = segment;
      segment = store.create(full.id + 1);
      full.seal([], assert.ifError);
    }
    const entries = GROUPS.map((group) => entryAt(group, index));
    const acknowledged = new Promise((resolve) => segment.append(entries, resolve)).then((error) => {
      assert.ifError(error);
      writeSync(1, `${index}\n`);
    });
    // Some commits overlap with the next one.
    await (index % 3 === 0 ? new Promise(setImmediate) : acknowledged);
  }
}

const disks = disksAt(process.argv[2]);
const [copyStore, logStore, version] = [disks.openCopy(0), disks.openLog(0), disks.openLogVersion(0)];
await foundLane(logStore, SELF, version);
const host: ReplicaHost = {
  ...HOST,
  limits: LIMITS,
  serve: (store) => {
    store.begin();
    setImmediate(() => void appendForever(store));
    return HOST.serve(store, () => {});
  },
};
const replica = new LaneReplica(host, finishNow(readReplicaFiles(copyStore, logStore, version, host.limits)));
assert.ok(!replica.hasLostLog && !replica.damage.isFound, 'a crash is not taken for damage');
setInterval(() => replica.onTick(), 10);
