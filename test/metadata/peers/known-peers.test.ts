import assert from 'node:assert/strict';
import { test } from 'node:test';
import { hasPeerWithoutToken, refusalOf } from '../../../src/metadata/peers/known-peers.js';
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

test('known peers: only another member of a version before 0.12 may lack the token', () => {
  const lacks = (level: number, ...nodes: readonly (readonly [version: string, state?: string])[]): boolean => {
    const list = (): object[] => nodes.map(([version, state = 'active'], at) => ({ id: at + 1, version, state }));
    return hasPeerWithoutToken(1, { get: () => ({ value: String(level) }), list } as unknown as CatalogueReader);
  };
  assert.equal(lacks(12, ['0.12.0'], ['0.12.0'], ['0.11.0']), true);
  assert.equal(lacks(0), false, 'no catalogue');
  assert.equal(lacks(0, ['0.11.0']), false, 'a single node at its first start after the upgrade');
  assert.equal(lacks(12, ['0.11.0'], ['0.12.0'], ['0.11.0', 'removed']), false);
  assert.equal(lacks(13, ['0.12.0'], ['0.11.0']), false);
});
