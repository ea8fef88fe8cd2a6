import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { LEVEL_MAX } from '../../../src/base/features.js';
import { RecordingLogger } from '../../../src/base/logger.js';
import { LEVEL_KEY } from '../../../src/metadata/cluster-records.js';
import { ThreadCells } from '../../../src/runtime/core/threads/thread-cells.js';
import { readPeerFiles } from '../../../src/runtime/core/tls/read-material.js';
import { MetadataLink } from '../../../src/runtime/main/metadata-link.js';
import { type SpawnMetadata, spawnMetadata } from '../../../src/runtime/serving/metadata/spawn.js';
import { SETTINGS_SCHEMA } from '../../../src/settings/schema.js';
import { withoutOpenssl } from '../../harness/requirements.js';
import { streamWish } from '../../metadata/catalogue/samples.js';
import { eventually } from '../../resilience/deadline.js';
import { TestAuthority } from '../test-authority.js';

const SILENCE_MS_MAX = 3000;
const BACK_MS_MAX = 30_000;
const TOKEN = 'a-token-for-this-test-only';

test('metadata link: a thread that falls silent is ended, and the next one has what was there', async (context) => {
  const directory = mkdtempSync(join(tmpdir(), 'robustmq-metadata-link-'));
  context.after(() => rmSync(directory, { recursive: true, force: true }));
  const settings = SETTINGS_SCHEMA.parse({ data_path: directory, roles: ['meta'], grpc: { port: 0 }, http: { port: 0 } });
  const log = new RecordingLogger();
  let isDeaf = false;
  let threads = 0;
  const spawn: SpawnMetadata = (handOver, events) => {
    threads += 1;
    const isFirst = threads === 1;
    return spawnMetadata(handOver, {
      ...events,
      onNotice: (notice) => {
        if (!isDeaf || !isFirst) events.onNotice(notice);
      },
    });
  };
  const handOver = { settings, cells: ThreadCells.create(1).memory, shape: null, hasJournal: false, legacy: null };
  const link = new MetadataLink(handOver, log, spawn, SILENCE_MS_MAX);
  context.after(() => link.stop());
  await link.ready();
  const status = await link.ask({ verb: 'cluster-status' });
  const { nodeId } = link;

  isDeaf = true;
  await eventually('the thread is ended', () => log.records.some(({ event }) => event === 'metadata.died'), BACK_MS_MAX);
  assert.ok(log.records.some(({ event }) => event === 'metadata.hung'));
  await eventually(
    'another one answers',
    () =>
      link.ask({ verb: 'cluster-status' }).then(
        (now) => Object.keys(now).length === Object.keys(status).length,
        () => false,
      ),
    BACK_MS_MAX,
  );
  assert.equal(threads, 2);
  assert.equal(link.nodeId, nodeId);
});

test('metadata link: a replaced thread starts with the certificates in use, though the key file is invalid', {
  skip: withoutOpenssl(),
}, async (context) => {
  const authority = new TestAuthority('nodes');
  authority.issue('node', '/CN=node');
  const tls = { cert: authority.path('node.pem'), key: authority.path('node.key'), ca: authority.path('ca.pem') };
  const settings = SETTINGS_SCHEMA.parse({ data_path: authority.folder, roles: ['meta'], grpc: { port: 0, tls } });
  const threads: ReturnType<SpawnMetadata>[] = [];
  const spawn: SpawnMetadata = (handOver, events) => {
    const thread = spawnMetadata(handOver, events);
    threads.push(thread);
    return thread;
  };
  const handOver = { settings, cells: ThreadCells.create(1).memory, shape: null, hasJournal: false, legacy: null };
  const link = new MetadataLink(handOver, new RecordingLogger(), spawn);
  context.after(() => link.stop());
  link.renew(readPeerFiles(tls) ?? assert.fail('the settings name files'));
  await link.ready();
  writeFileSync(tls.key, 'no key');
  await new Promise<void>((resolve, reject) => {
    link.onServing = resolve;
    link.onFatal = reject;
    threads[0].terminate();
  });
  assert.equal(threads.length, 2);
});

test('metadata link: a build below the feature level of its cluster ends, and refuses to start again', async (context) => {
  const directory = mkdtempSync(join(tmpdir(), 'robustmq-metadata-link-'));
  context.after(() => rmSync(directory, { recursive: true, force: true }));
  const settings = SETTINGS_SCHEMA.parse({ data_path: directory, roles: ['meta'], grpc: { enabled: false } });
  const handOver = { settings, cells: ThreadCells.create(1).memory, shape: null, hasJournal: false, legacy: null };
  const refusal = new RegExp(`RMQ-1028 .*feature level ${LEVEL_MAX + 1}, and version .* supports only level ${LEVEL_MAX}`);
  const running = new MetadataLink(handOver, new RecordingLogger());
  context.after(() => running.stop());
  await running.ready();
  const ended = new Promise((resolve) => {
    running.onFatal = resolve;
  });
  await running.propose([{ kind: 'put-setting', value: { ...LEVEL_KEY, value: String(LEVEL_MAX + 1) }, expected: null }]);
  assert.match(String(await ended), refusal);
  await running.stop();

  const starting = new MetadataLink(handOver, new RecordingLogger());
  context.after(() => starting.stop());
  await assert.rejects(starting.ready(), refusal);
});

test('metadata link: a node that restarts without a majority has its last change, unconfirmed until the majority is back', async (context) => {
  const directory = mkdtempSync(join(tmpdir(), 'robustmq-metadata-link-'));
  const links: MetadataLink[] = [];
  const stopAll = (): Promise<unknown> => Promise.all(links.splice(0).map((link) => link.stop()));
  context.after(async () => {
    await stopAll();
    rmSync(directory, { recursive: true, force: true });
  });
  const start = (id: string, address = '127.0.0.1:0'): MetadataLink => {
    const settings = SETTINGS_SCHEMA.parse({
      data_path: join(directory, id),
      node: { id },
      roles: ['meta'],
      grpc: { port: Number(address.split(':')[1]) },
      metadata: { token: TOKEN },
    });
    const handOver = { settings, cells: ThreadCells.create(1).memory, shape: null, hasJournal: false, legacy: null };
    const link = new MetadataLink(handOver, new RecordingLogger());
    links.push(link);
    return link;
  };
  const [first, second] = [start('first'), start('second')];
  await Promise.all([first.ready(), second.ready()]);
  assert.equal(first.catalogue.isConfirmed, true);
  await second.ask({ verb: 'cluster-join', address: first.grpcAddress, token: TOKEN });
  await eventually('both nodes vote', () => first.status?.voters.length === 2, BACK_MS_MAX);
  const key = { scope: 0, key: 'last-change' };
  await first.propose([{ kind: 'put-setting', value: { ...key, value: '42' }, expected: null }]);
  await stopAll();

  const restarted = start('first', first.grpcAddress);
  await restarted.ready();
  assert.equal(restarted.catalogue.reader.get('setting', key)?.value, '42');
  assert.equal(restarted.catalogue.isConfirmed, false);
  start('second', second.grpcAddress);
  await eventually('both catalogues are confirmed', () => links.every(({ catalogue }) => catalogue.isConfirmed), BACK_MS_MAX);
});

test('metadata link: a catalogue with stored offsets of a consumer group opens again with them', async (context) => {
  const directory = mkdtempSync(join(tmpdir(), 'robustmq-metadata-link-'));
  context.after(() => rmSync(directory, { recursive: true, force: true }));
  const settings = SETTINGS_SCHEMA.parse({ data_path: directory, roles: ['meta'], grpc: { port: 0 }, http: { port: 0 } });
  const open = async (): Promise<MetadataLink> => {
    const handOver = { settings, cells: ThreadCells.create(1).memory, shape: null, hasJournal: false, legacy: null };
    const link = new MetadataLink(handOver, new RecordingLogger(), spawnMetadata);
    context.after(() => link.stop());
    await link.ready();
    return link;
  };
  const first = await open();
  const [created] = await first.propose([{ kind: 'create-stream', stream: streamWish('orders', { tenant: 'default' }) }]);
  assert.ok(created.isOk);
  const offsets = [{ stream: created.id, partition: 0, offset: 128, leaderEpoch: -1, metadata: 'm' }];
  const [committed] = await first.propose([{ kind: 'commit-offsets', tenant: 'default', group: 'billing', generation: 7, offsets }]);
  assert.ok(committed.isOk);
  await first.stop();

  const second = await open();
  const [stale] = await second.propose([{ kind: 'commit-offsets', tenant: 'default', group: 'billing', generation: 6, offsets }]);
  assert.ok(!stale.isOk, 'the group has kept its generation');
  assert.equal(stale.currentRevision, committed.revision);
});
