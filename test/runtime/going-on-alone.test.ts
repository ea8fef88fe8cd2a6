import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { SILENT_LOGGER } from '../../src/base/logger.js';
import { startByRoles } from '../../src/runtime/main/start.js';
import { SETTINGS_SCHEMA } from '../../src/settings/schema.js';
import { eventually } from '../resilience/deadline.js';

const TOKEN = 'a-token-that-nobody-guesses';
const DEADLINE_MS = 30_000;

type Node = Awaited<ReturnType<typeof startByRoles>>;

async function startNode(context: TestContext, name: string): Promise<Node> {
  const directory = mkdtempSync(join(tmpdir(), 'robustmq-alone-'));
  context.after(() => rmSync(directory, { recursive: true, force: true }));
  const settings = {
    data_path: directory,
    roles: ['meta'],
    node: { id: name },
    grpc: { port: 0 },
    http: { enabled: false },
    metadata: { token: TOKEN },
  };
  const node = await startByRoles(SETTINGS_SCHEMA.parse(settings), SILENT_LOGGER);
  context.after(() => node.stop());
  return node;
}

async function statusOf(node: Node): Promise<{ readonly clusterId: string; readonly leader: number; readonly voters: readonly number[] }> {
  const status = await node.query({ verb: 'ask', question: 'cluster-show', ask: {} });
  assert.ok('clusterId' in status && 'leader' in status && 'voters' in status);
  return status as Awaited<ReturnType<typeof statusOf>>;
}

test('going on alone: the last of two nodes keeps what the cluster knew, and nobody joins himself', async (context) => {
  const [first, second] = [await startNode(context, 'n1'), await startNode(context, 'n2')];
  // The leader makes itself active a moment after it serves: that is one more change.
  await eventually(
    'it is active',
    async () => /"state":"active"/.test(JSON.stringify(await second.query({ verb: 'ask', question: 'cluster-show', ask: {} }))),
    DEADLINE_MS,
  );
  const before = await statusOf(second);
  await assert.rejects(
    second.query({ verb: 'ask', question: 'cluster-join', ask: { address: second.grpcAddress, token: TOKEN } }),
    /RMQ-1034 .*is this node itself/,
  );
  assert.deepEqual(await statusOf(second), before, 'nothing came of it');
  await assert.rejects(second.query({ verb: 'ask', question: 'cluster-begin-anew', ask: {} }), /already a single-node cluster/);

  await second.query({ verb: 'ask', question: 'cluster-join', ask: { address: first.grpcAddress, token: TOKEN } });
  await eventually('both vote', async () => (await statusOf(second)).voters.length === 2, DEADLINE_MS);
  const { clusterId } = await statusOf(first);
  await assert.rejects(second.query({ verb: 'ask', question: 'cluster-begin-anew', ask: {} }), /the cluster has a leader/);
  await first.stop();
  await eventually('nobody leads', async () => (await statusOf(second)).leader === 0, DEADLINE_MS);
  await second.query({ verb: 'ask', question: 'cluster-begin-anew', ask: {} });
  await eventually('it leads itself', async () => (await statusOf(second)).leader === 2, DEADLINE_MS);
  const alone = await statusOf(second);
  assert.deepEqual(alone.voters, [2]);
  assert.notEqual(alone.clusterId, clusterId);
  await eventually(
    'the other one is gone for good',
    async () =>
      JSON.stringify(await second.query({ verb: 'ask', question: 'cluster-show', ask: {} })).includes('"name":"n1","address":') &&
      /removed/.test(JSON.stringify(await second.query({ verb: 'ask', question: 'cluster-show', ask: {} }))),
    DEADLINE_MS,
  );
});
