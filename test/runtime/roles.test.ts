import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { status as callStatus } from '@grpc/grpc-js';
import { SILENT_LOGGER } from '../../src/base/logger.js';
import { MqttService } from '../../src/metadata/grpc/generated/robustmq/v1/mqtt.js';
import { startByRoles } from '../../src/runtime/main/start.js';
import { SETTINGS_SCHEMA } from '../../src/settings/schema.js';
import { generatedToken, openClient } from '../metadata/grpc/public-client.js';
import { failureOf } from '../metadata/grpc/raw-calls.js';
import { eventually } from '../resilience/deadline.js';

/** How it stands it says each second. */
const READY_MS_MAX = 10_000;

test('roles: a node with meta alone keeps the metadata, and serves no clients', async (context) => {
  const directory = mkdtempSync(join(tmpdir(), 'robustmq-roles-'));
  context.after(() => rmSync(directory, { recursive: true, force: true }));
  const settings = SETTINGS_SCHEMA.parse({ data_path: directory, roles: ['meta'], grpc: { port: 0 }, http: { port: 0 } });
  const node = await startByRoles(settings, SILENT_LOGGER);
  try {
    assert.deepEqual([node.listeners, node.shardCount], [[], 0]);
    assert.match(node.grpcAddress, /^127\.0\.0\.1:\d+$/);
    const status = await node.query({ verb: 'ask', question: 'cluster-show', ask: {} });
    assert.ok('role' in status && 'voters' in status);
    assert.deepEqual([status.role, status.voters], ['leader', [1]]);
    await assert.rejects(node.query({ verb: 'ask', question: 'stream-list', ask: {} }), /RMQ-1024 .*only the role meta/);
    const asked = await failureOf(openClient(context, node.grpcAddress, generatedToken(directory)), MqttService.listTraces, {
      pageSize: 0,
      pageToken: '',
    });
    assert.deepEqual([asked.status, asked.code], [callStatus.UNAVAILABLE, 'RMQ-1024']);

    const ask = (question: string): Promise<object> => node.query({ verb: 'ask', question, ask: {} });
    assert.match(JSON.stringify(await ask('cluster-show')), /"isLeader":true/);
    assert.match(JSON.stringify(await ask('node-show')), /"roles":\["meta"\].*"shards":\[\]/);
    assert.match(JSON.stringify(await ask('mqtt-tenant-list')), /"name":"default"/);
    await assert.rejects(ask('mqtt-client-list'), /RMQ-1024 .*only the role meta/);
    await assert.rejects(ask('mqtt-ban-put'), /RMQ-1024 .*only the role meta/, 'it has no audit log to note a change in');

    const get = (path: string): Promise<Response> => fetch(`http://${node.httpAddress}${path}`);
    await eventually('it is ready', () => get('/health/ready').then(({ ok }) => ok), READY_MS_MAX);
    const scrape = async (): Promise<string> => (await get('/metrics')).text();
    const leads = async (): Promise<boolean> => /^robustmq_raft_is_leader\{group="metadata"\} 1$/m.test(await scrape());
    await eventually('the metadata thread has reported that it leads', leads, READY_MS_MAX);
    assert.match(await scrape(), /^process_resident_memory_bytes \d+$/m);
    assert.equal((await get('/api/v1/mqtt/clients')).status, 401);
  } finally {
    await node.stop();
  }
});
