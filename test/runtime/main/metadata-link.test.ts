import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { RecordingLogger } from '../../../src/base/logger.js';
import { LEVEL_KEY } from '../../../src/metadata/cluster-records.js';
import { LEVEL_MAX } from '../../../src/metadata/feature-level.js';
import { MetadataLink } from '../../../src/runtime/main/metadata-link.js';
import { type SpawnMetadata, spawnMetadata } from '../../../src/runtime/metadata/spawn.js';
import { ThreadCells } from '../../../src/runtime/threads/thread-cells.js';
import { SETTINGS_SCHEMA } from '../../../src/settings/schema.js';
import { eventually } from '../../resilience/deadline.js';

const SILENCE_MS_MAX = 3000;
const BACK_MS_MAX = 30_000;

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
