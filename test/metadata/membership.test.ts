import assert from 'node:assert/strict';
import { test } from 'node:test';
import { nextMembershipStep } from '../../src/metadata/membership.js';
import type { CatalogueReader } from '../../src/metadata/ports.js';
import type { RaftStatus } from '../../src/raft/status.js';

test('membership: a learner becomes a voter only after it has answered, however short the log is', () => {
  const nodes = [1, 2].map((id) => ({ id, state: id === 1 ? 'active' : 'joining', roles: ['meta'] }));
  const catalogue = { list: () => nodes, get: () => null } as unknown as CatalogueReader;
  const stepAt = (match: number) => {
    const configuration = { voters: [1], learners: [2], votersOutgoing: [] };
    const status = { id: 1, commit: 3, configuration, members: [{ node: 2, match, isRecentlyActive: true }] };
    return nextMembershipStep(catalogue, status as unknown as RaftStatus, 5);
  };
  assert.deepEqual(stepAt(0), { kind: 'none' });
  assert.deepEqual(stepAt(3), { kind: 'change', type: 'add-voter', node: 2 });
});
