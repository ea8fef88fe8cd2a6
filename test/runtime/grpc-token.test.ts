import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, type TestContext, test } from 'node:test';
import { status } from '@grpc/grpc-js';
import { FREE_PORTS } from '../../bench/robust-bench/free-ports.js';
import { SystemClock } from '../../src/base/clock.js';
import { SILENT_LOGGER } from '../../src/base/logger.js';
import { PRODUCT_VERSION } from '../../src/base/version.js';
import { CatalogueService, ListRequest } from '../../src/metadata/grpc/generated/robustmq/v1/catalogue.js';
import { ClusterService } from '../../src/metadata/grpc/generated/robustmq/v1/cluster.js';
import { AskRequest, MqttService } from '../../src/metadata/grpc/generated/robustmq/v1/mqtt.js';
import { Kind } from '../../src/metadata/grpc/generated/robustmq/v1/resources.js';
import { encodeHello } from '../../src/metadata/peers/frames.js';
import { grpcTokenOf } from '../../src/runtime/core/data-directory/grpc-token.js';
import { keepJoinToken } from '../../src/runtime/core/data-directory/join-token.js';
import { faultsOfWorld } from '../../src/runtime/main/settings-check.js';
import { startByRoles } from '../../src/runtime/main/start.js';
import { askToJoin } from '../../src/runtime/serving/metadata/joining.js';
import { SETTINGS_SCHEMA, type Settings } from '../../src/settings/schema.js';
import { BrokerProcess } from '../harness/broker-process.js';
import { freePort } from '../harness/free-port.js';
import { generatedToken, openClient } from '../metadata/grpc/public-client.js';
import { answerOf, failureOf } from '../metadata/grpc/raw-calls.js';
import { startStub } from '../metadata/grpc/stub-access.js';
import { RawPeer } from '../metadata/peers/peer-node.js';
import { eventually } from '../resilience/deadline.js';

const CLUSTER_TOKEN = 'the-token-of-the-cluster';
const WITH_TOKEN = { metadata: { token: CLUSTER_TOKEN } };
const directory = mkdtempSync(join(tmpdir(), 'robustmq-grpc-token-'));
after(() => rmSync(directory, { recursive: true, force: true }));

type Node = Awaited<ReturnType<typeof startByRoles>>;

function settingsWith(changes: object): Settings {
  const dataPath = mkdtempSync(join(directory, 'data-'));
  return SETTINGS_SCHEMA.parse({ data_path: dataPath, roles: ['meta'], grpc: { port: 0 }, http: { enabled: false }, ...changes });
}

async function withNodes(all: readonly Settings[], run: (nodes: readonly Node[]) => Promise<void>): Promise<void> {
  const nodes = await Promise.all(all.map((settings) => startByRoles(settings, SILENT_LOGGER)));
  try {
    await run(nodes);
  } finally {
    for (const node of nodes) await node.stop();
  }
}

/** Greets with the true identity of the last member, but without the token of the cluster. */
async function expectNoPeer(context: TestContext, address: string, token: string): Promise<void> {
  const client = openClient(context, address, token);
  const { clusterId } = await answerOf(client, ClusterService.status, {});
  const { records } = await answerOf(client, CatalogueService.list, { ...ListRequest.decode(new Uint8Array()), kind: Kind.NODE });
  const last = records.at(-1)?.resource?.resource;
  assert.ok(last?.$case === 'node');
  const { id: nodeId, uuid } = last.value;
  for (const given of ['', 'another-token']) {
    const peer = new RawPeer(context, address, undefined, given);
    peer.stream.write(encodeHello({ clusterId, nodeId, uuid }));
    await eventually('the stream has ended', () => peer.isOver);
    assert.deepEqual([peer.code, peer.frames], [status.UNAUTHENTICATED, []]);
  }
}

test('grpc token: it is generated once and privately, unless the cluster has one', () => {
  assert.equal(grpcTokenOf(settingsWith(WITH_TOKEN)), CLUSTER_TOKEN);
  const settings = settingsWith({});
  const token = grpcTokenOf(settings);
  assert.match(token, /^[\w-]{32}$/);
  assert.equal(grpcTokenOf(settings), token);
  assert.equal(statSync(join(settings.data_path, 'secrets', 'grpc-token')).mode & 0o777, 0o600);
  keepJoinToken(settings.data_path, CLUSTER_TOKEN);
  assert.equal(grpcTokenOf(settings), CLUSTER_TOKEN);
});

test('grpc token: a broker with default settings serves only calls with the generated token, and no peer', async (context) => {
  const broker = new BrokerProcess({ defaults: [...FREE_PORTS, 'log.format=json'] });
  context.after(() => broker.dispose());
  await broker.start();
  const { grpcAddress } = await broker.status();
  const token = generatedToken(broker.dataPath);
  const client = openClient(context, grpcAddress, null);
  const users = { ...ListRequest.decode(new Uint8Array()), kind: Kind.USER };
  const tokens = { ...AskRequest.decode(new Uint8Array()), question: 'token-list' };
  for (const given of [{}, { token: 'another-token' }])
    for (const refused of [
      await failureOf(client, CatalogueService.list, users, given),
      await failureOf(client, MqttService.ask, tokens, given),
    ]) {
      assert.deepEqual([refused.status, refused.code], [status.UNAUTHENTICATED, 'RMQ-1032']);
      assert.match(refused.details, /authorization: Bearer TOKEN.*data_path\/secrets\/grpc-token/);
    }
  await answerOf(client, CatalogueService.list, users, { token });
  await answerOf(client, MqttService.ask, tokens, { token });
  await expectNoPeer(context, grpcAddress, token);
});

test('grpc token: a generated token lets no node join', async () => {
  const all = [settingsWith({}), settingsWith({})];
  await withNodes(all, async ([first, second]) => {
    const token = generatedToken(all[0].data_path);
    await assert.rejects(
      second.query({ verb: 'ask', question: 'cluster-join', ask: { address: first.grpcAddress, token } }),
      /RMQ-1032 .*only with the metadata\.token/,
    );
  });
});

test("grpc token: a node that joins takes the cluster's at once, and members need it without TLS and at a restart", async (context) => {
  const all = [settingsWith({ ...WITH_TOKEN, grpc: { port: await freePort() } }), settingsWith({ node: { id: 'second' } })];
  await withNodes(all, async ([first, second]) => {
    const former = openClient(context, second.grpcAddress, generatedToken(all[1].data_path));
    await second.query({ verb: 'ask', question: 'cluster-join', ask: { address: first.grpcAddress, token: CLUSTER_TOKEN } });
    assert.equal((await failureOf(former, ClusterService.status, {})).status, status.UNAUTHENTICATED);
    const client = openClient(context, second.grpcAddress, CLUSTER_TOKEN);
    await eventually('both nodes vote', async () => (await answerOf(client, ClusterService.status, {})).voters.length === 2);
    await expectNoPeer(context, first.grpcAddress, CLUSTER_TOKEN);
  });
  const withoutToken = { ...all[0], metadata: { ...all[0].metadata, token: '' } };
  await assert.rejects(startByRoles(withoutToken, SILENT_LOGGER), /RMQ-1002 .*metadata\.token: is required in a cluster/);
});

test('grpc token: without TLS, a node does not join while a voter is too old to send it', async (context) => {
  const { address, access } = await startStub(context, { token: CLUSTER_TOKEN });
  const joining = askToJoin({
    address,
    token: CLUSTER_TOKEN,
    ownToken: '',
    self: { name: 'new', address: '127.0.0.1:1229', roles: ['meta'], version: PRODUCT_VERSION },
    ownClusterId: 'its-own-cluster',
    uuid: 'of-the-new-node',
    tls: null,
    clock: new SystemClock(),
  });
  await assert.rejects(joining, { code: 'RMQ-1034', cure: 'Upgrade these nodes first: a' });
  assert.deepEqual(access.joined, []);
});

test('grpc token: the check of a running member fails unless the node has a token for its next start', async () => {
  const settings = settingsWith({});
  const lacksToken = async (): Promise<boolean> =>
    (await faultsOfWorld(settings, process.pid, true)).some(([path]) => path === 'metadata.token');
  assert.equal(await lacksToken(), true);
  keepJoinToken(settings.data_path, CLUSTER_TOKEN);
  assert.equal(await lacksToken(), false);
});
