import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { PlanNode } from '../../../../src/runtime/cluster/formation/ports.js';
import { riskOfStopping } from '../../../../src/runtime/cluster/formation/safe-to-stop.js';
import type { CopyReport } from '../../../../src/runtime/cluster/member/ports.js';

const IDS = [1, 2, 3, 4];
const NODES = IDS.map((id): PlanNode => ({ id, uuid: '', name: `n${id}`, roles: ['journal'], state: 'active', zone: '', linkAddress: '' }));

/** The only lane has copies on the nodes 1 to 3. @param third changes the copy on node 3; null: the lane has no report. */
function riskFor(self: number, third: Partial<CopyReport> | null, unlinked = 0): string | null {
  const inSync = (node: number): CopyReport => ({ node, isVoter: true, state: 'in-sync', lagEntries: 0, copiedBytes: 0, totalBytes: 0 });
  const copies = [inSync(1), inSync(2), { ...inSync(3), ...third }];
  return riskOfStopping(
    { nodeId: self, leader: 1, voters: IDS },
    {
      plan: {
        clusterId: '',
        self,
        firstLanes: 1,
        groups: 1,
        nodes: NODES,
        lanes: [{ replicas: [1, 2, 3], leader: 1 }],
        replicas: 3,
      },
      reportOf: (lane) => (third === null ? null : { lane, leader: 1, term: 1, isServing: true, bytes: 0, copies }),
      isLinked: (node) => node !== unlinked,
    },
  );
}

test('safe to stop: only the other copies of the lanes of the node count', () => {
  assert.equal(riskFor(1, {}), null);
  for (const third of [{ state: 'behind' }, { state: 'filling' }, { isVoter: false }] as const) {
    assert.equal(riskFor(1, third), 'the copy of lane 0 on node n3 is not in sync');
    assert.deepEqual([riskFor(3, third), riskFor(4, third)], [null, null]);
  }
  assert.equal(riskFor(1, {}, 2), 'the copy of lane 0 on node n2 is not in sync');
  assert.equal(riskFor(1, null), 'lane 0 has no leader');
});

test('safe to stop: a voter waits for the other voters, and a single node for nothing', () => {
  assert.equal(riskFor(1, {}, 4), 'node n4, which votes in the catalogue, is unreachable');
  assert.equal(riskOfStopping({ nodeId: 1, leader: 0, voters: IDS }, null), 'the catalogue has no leader');
  assert.equal(riskOfStopping({ nodeId: 1, leader: 0, voters: [1] }, null), null);
});
