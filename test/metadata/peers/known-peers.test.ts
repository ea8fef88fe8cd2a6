import assert from 'node:assert/strict';
import { test } from 'node:test';
import { refusalOf } from '../../../src/metadata/peers/known-peers.js';
import type { CatalogueReader } from '../../../src/metadata/ports.js';
import type { ConfigurationState } from '../../../src/raft/messages.js';

test('known peers: a refusal reveals no identity, and no caller passes for the node that it calls', () => {
  const self = { clusterId: 'hidden-cluster', nodeId: 1, uuid: 'hidden-1' };
  const peer = { ...self, nodeId: 2, uuid: 'hidden-2' };
  const reader = { get: (_kind: string, { id }: { id: number }) => ({ uuid: `hidden-${id}` }) } as unknown as CatalogueReader;
  const members = { voters: [1, 2], learners: [] } as unknown as ConfigurationState;
  const hellos = [peer, { ...peer, clusterId: 'guess' }, { ...peer, uuid: 'guess' }, self];
  const refusals = hellos.map((hello) => refusalOf(hello, self, members, reader));
  assert.deepEqual(
    refusals.map((refusal) => refusal?.code),
    [undefined, 'wrong-cluster', 'identity', 'unknown'],
  );
  assert.doesNotMatch(JSON.stringify(refusals), /hidden/);
});
