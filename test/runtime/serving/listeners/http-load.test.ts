import assert from 'node:assert/strict';
import { EventEmitter, once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { type TestContext, test } from 'node:test';
import { RecordingLogger } from '../../../../src/base/logger.js';
import { HttpPort } from '../../../../src/runtime/serving/listeners/http-port.js';
import { HTTP_SCHEMA } from '../../../../src/settings/http-schema.js';
import { StubAccess } from '../../../admin/http/stub-access.js';

const OLD_TOKEN = 'the-old-token-of-this-node';
const NEW_TOKEN = 'the-new-token-of-this-node';

interface Stage {
  readonly port: HttpPort;
  readonly access: StubAccess;
  readonly log: RecordingLogger;
  reload(token: string): Promise<unknown>;
  statusWith(token: string): Promise<number>;
}

async function openPort(context: TestContext): Promise<Stage> {
  const served = { access: new StubAccess(), dataPath: mkdtempSync(join(tmpdir(), 'robustmq-http-load-')), log: new RecordingLogger() };
  const port = await HttpPort.claim(HTTP_SCHEMA.parse({ port: 0, token: OLD_TOKEN }));
  port.serve(served);
  context.after(async () => {
    await port.close();
    rmSync(served.dataPath, { recursive: true });
  });
  return {
    ...served,
    port,
    reload: (token) => HttpPort.replace(port, HTTP_SCHEMA.parse({ port: 0, token }), served),
    statusWith: async (token) => (await fetch(`${port.url}/api/v1/mqtt/clients`, { headers: { authorization: `Bearer ${token}` } })).status,
  };
}

test('http port: an app whose settings are reloaded while it loads never accepts the old token', async (context) => {
  const { access, reload, statusWith } = await openPort(context);
  const questions = await access.questions();
  const load = new EventEmitter();
  const held = async (): Promise<typeof questions> => {
    load.emit('held');
    await once(load, 'released');
    return questions;
  };
  context.mock.method(access, 'questions', held, { times: 1 });
  const waiting = statusWith(OLD_TOKEN);
  await once(load, 'held');
  await reload(NEW_TOKEN);
  assert.equal(await statusWith(NEW_TOKEN), 200);
  load.emit('released');
  assert.equal(await waiting, 401);
  assert.deepEqual([await statusWith(OLD_TOKEN), await statusWith(NEW_TOKEN)], [401, 200]);
});

test('http port: a failed load is logged and answered with 503, and the next request loads again', async (context) => {
  const { port, access, log, statusWith } = await openPort(context);
  context.mock.method(access, 'questions', () => Promise.reject(new Error('too many open files')), { times: 2 });
  assert.equal((await fetch(`${port.url}/health/live`)).status, 200);
  assert.deepEqual([await statusWith(OLD_TOKEN), await statusWith(OLD_TOKEN)], [503, 200]);
  assert.deepEqual(
    log.records.map(({ level, event }) => [level, event]),
    [
      ['error', 'http.load-failed'],
      ['error', 'http.load-failed'],
    ],
  );
});

test('http port: closing an outdated app leaves the port open, and a malformed request still gets its answer', async (context) => {
  const { port, reload, statusWith } = await openPort(context);
  assert.equal(await statusWith(OLD_TOKEN), 200);
  await reload(NEW_TOKEN);
  assert.deepEqual([await statusWith(OLD_TOKEN), await statusWith(NEW_TOKEN)], [401, 200]);
  assert.match(await text(connect(port.port, '127.0.0.1').end('not http\r\n\r\n')), /^HTTP\/1.1 400 .*"statusCode":400/s);
});
