import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { status } from '@grpc/grpc-js';
import { SILENT_LOGGER } from '../../src/base/logger.js';
import { WatchRequest } from '../../src/metadata/grpc/generated/robustmq/v1/catalogue.js';
import { ClusterService } from '../../src/metadata/grpc/generated/robustmq/v1/cluster.js';
import { grpcTokenOf } from '../../src/runtime/core/data-directory/grpc-token.js';
import { keepJoinToken } from '../../src/runtime/core/data-directory/join-token.js';
import { startByRoles } from '../../src/runtime/main/start.js';
import { grpcExposureOf } from '../../src/settings/grpc-access.js';
import { SETTINGS_SCHEMA, type Settings } from '../../src/settings/schema.js';
import { openClient } from '../metadata/grpc/public-client.js';
import { answerOf, failureOf } from '../metadata/grpc/raw-calls.js';

const HARDENED = { security: { profile: 'hardened' } };
const CLUSTER_TOKEN = 'the-token-of-the-cluster';
const directory = mkdtempSync(join(tmpdir(), 'robustmq-grpc-token-'));
after(() => rmSync(directory, { recursive: true, force: true }));

function settingsWith(changes: object): Settings {
  const dataPath = mkdtempSync(join(directory, 'data-'));
  return SETTINGS_SCHEMA.parse({ data_path: dataPath, roles: ['meta'], grpc: { port: 0 }, http: { enabled: false }, ...changes });
}

test('grpc token: it is generated once and privately, unless none is needed or the cluster has one', () => {
  assert.equal(grpcTokenOf(settingsWith({})), '');
  assert.equal(grpcTokenOf(settingsWith({ ...HARDENED, metadata: { token: CLUSTER_TOKEN } })), CLUSTER_TOKEN);
  for (const settings of [HARDENED, { grpc: { require_token: true } }].map(settingsWith)) {
    const token = grpcTokenOf(settings);
    assert.match(token, /^[\w-]{32}$/);
    assert.equal(grpcTokenOf(settings), token);
    assert.equal(statSync(join(settings.data_path, 'secrets', 'grpc-token')).mode & 0o777, 0o600);
    assert.equal(grpcExposureOf(settings), null);
    keepJoinToken(settings.data_path, CLUSTER_TOKEN);
    assert.equal(grpcTokenOf(settings), CLUSTER_TOKEN);
  }
});

test('grpc token: the hardened profile needs it from the start and after a reload, which ends watches without it', async (context) => {
  const settings = settingsWith(HARDENED);
  const node = await startByRoles(settings, SILENT_LOGGER);
  const reload = async (profile: Settings['security']['profile']): Promise<void> => {
    await node.takeSettings({ ...settings, security: { profile } }, new Set());
    await node.query({ verb: 'cluster-status' }); // The metadata thread takes its orders in sequence.
  };
  try {
    const client = openClient(context, node.grpcAddress);
    const token = readFileSync(join(settings.data_path, 'secrets', 'grpc-token'), 'utf8').trim();
    assert.equal((await failureOf(client, ClusterService.status, {})).status, status.UNAUTHENTICATED);
    await reload('local');
    const ended = once(client.watch(WatchRequest.decode(new Uint8Array())).resume(), 'error');
    await answerOf(client, ClusterService.status, {});
    await reload('hardened');
    assert.equal((await ended)[0].code, status.UNAUTHENTICATED);
    assert.equal((await failureOf(client, ClusterService.status, {})).status, status.UNAUTHENTICATED);
    await answerOf(client, ClusterService.status, {}, { token });
  } finally {
    await node.stop();
  }
});
