import assert from 'node:assert/strict';
import { test } from 'node:test';
import { POSTGRESQL_SINK } from '../../../src/connectors/postgresql/postgresql-sink.js';
import { MockServer } from '../../auth/sources/mock-servers.js';
import { DrivenWriter } from './driven-writer.js';

test('a sink leaves a server whose answer is too long', async (context) => {
  const notice = Buffer.alloc(65 * 2 ** 20, 'N'); // Its header announces 1.3 GB.
  const { port } = await MockServer.open(context, { answer: () => notice });
  const target = { url: `postgresql://sink@127.0.0.1:${port}?sslmode=disable`, options: { table: 't' }, secrets: {} };
  await assert.rejects(DrivenWriter.open(context, POSTGRESQL_SINK, target), /exceeds 64 MiB/);
});
