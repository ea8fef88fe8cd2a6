import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtempSync, rmSync, statSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import type { NodeQuestion } from '../../src/admin/questions/question.js';
import { BrokerError } from '../../src/base/errors.js';
import { askControl, RemoteError } from '../../src/launcher/control-client.js';
import { openControlServer } from '../../src/launcher/control-server.js';
import { controlPathOf } from '../../src/launcher/control-wire.js';
import { receiveBackup } from '../../src/launcher/ctl/receive-backup.js';
import { eventually } from '../resilience/deadline.js';

const directory = mkdtempSync(join(tmpdir(), 'robustmq-control-'));
after(() => rmSync(directory, { recursive: true }));

const verbs = {
  status: () => ({ word: 'grüß Gott'.repeat(20_000) }),
  arguments: () => 0,
  reload: () => {
    throw new BrokerError('RMQ-1002', '(x)', { cure: 'Correct x' });
  },
  stop: () => {},
  ask: (question: NodeQuestion) => Promise.resolve({ asked: question }),
};

test('control: an answer of several packets arrives whole, and only the owner may open the socket', async () => {
  const server = await openControlServer(directory, verbs);
  assert.equal(statSync(controlPathOf(directory)).mode & 0o777, 0o600);
  assert.deepEqual(await askControl(directory, { verb: 'status' }, 5000), { body: verbs.status() });
  assert.deepEqual(await askControl(directory, { verb: 'stop' }, 5000), { body: null });
  server.close();
});

test('control: an answer with a long list arrives whole', async () => {
  const body = { entries: Array.from({ length: 25_000 }, (_, at) => ({ name: `grüß\n${at}` })), nextPage: 'last' };
  const server = await openControlServer(directory, { ...verbs, status: () => body });
  assert.deepEqual(await askControl(directory, { verb: 'status' }, 5000), { body });
  server.close();
});

test('control: an error of the server arrives as its line', async () => {
  const server = await openControlServer(directory, verbs);
  await assert.rejects(askControl(directory, { verb: 'reload' }, 5000), (error: unknown) => {
    assert.ok(error instanceof RemoteError);
    assert.equal(error.message, 'RMQ-1002 settings are not valid (x). Correct x.');
    return true;
  });
  server.close();
});

test('control: a question carries its arguments, checked, and its answer may take its time', async () => {
  const server = await openControlServer(directory, {
    ...verbs,
    ask: async (question: NodeQuestion) => {
      await new Promise((resolve) => setImmediate(resolve));
      if (question.question === 'mqtt-session-show') throw new BrokerError('RMQ-1023', '(session "c")');
      return { asked: question, long: 'x'.repeat(3 * 2 ** 20) };
    },
  });
  const question = { verb: 'ask', question: 'stream-read', ask: { name: 'orders', from: [[0, 1200]] } } as const;
  const answer = await askControl(directory, question, 5000);
  assert.deepEqual(answer, { body: { asked: question, long: 'x'.repeat(3 * 2 ** 20) } });
  await assert.rejects(
    askControl(directory, { verb: 'ask', question: 'mqtt-session-show', ask: { clientId: 'c' } }, 5000),
    (error: unknown) => {
      assert.ok(error instanceof RemoteError);
      assert.equal(error.code, 'RMQ-1023');
      return true;
    },
  );
  const wrong = [{ verb: 'ask', question: 7, ask: {} }, { verb: 'ask', question: 'overview', ask: {}, more: 1 }, { verb: 'stream-list' }];
  for (const request of wrong) {
    const socket = connect(controlPathOf(directory)).setEncoding('utf8');
    socket.write(`${JSON.stringify(request)}\n`);
    assert.match(String((await once(socket, 'data'))[0]), /"RMQ-1015 .*unexpected format/);
    socket.destroy();
  }
  server.close();
});

test('control: nonsense is answered with an error, and the server goes on', async () => {
  const server = await openControlServer(directory, verbs);
  for (const line of ['nonsense\n', '{"verb":"format-disk"}\n', '{"verb":"status","more":1}\n']) {
    const socket = connect(controlPathOf(directory)).setEncoding('utf8');
    socket.write(line);
    const [text] = await once(socket, 'data');
    assert.match(text, /^\{"ok":false,"code":"RMQ-1015","error":"RMQ-1015/);
    socket.destroy();
  }
  assert.notEqual(await askControl(directory, { verb: 'status' }, 5000), null);
  server.close();
});

test('control: nobody there is null; somebody who does not answer is an error', async () => {
  assert.equal(await askControl(directory, { verb: 'status' }, 5000), null);
  const mute = createServer(() => {});
  mute.listen(controlPathOf(directory));
  await once(mute, 'listening');
  await assert.rejects(askControl(directory, { verb: 'status' }, 30), /RMQ-1015 .*no response within 30 ms/);
  mute.close();
});

test('control: a path too long for a socket is refused with its length', () => {
  assert.throws(() => controlPathOf(join(directory, 'x'.repeat(120))), /RMQ-1015 .*longer than 107 bytes/);
});

test('control: a backup ends when its client closes between two pieces', async (context) => {
  let hasEnded = false;
  async function* backup(): AsyncGenerator<Uint8Array> {
    try {
      for (;;) yield await new Promise<Uint8Array>((resolve) => setTimeout(resolve, 30, Uint8Array.of(1)));
    } finally {
      hasEnded = true;
    }
  }
  const server = await openControlServer(directory, { ...verbs, backup });
  context.after(() => server.close());
  for await (const _ of receiveBackup(directory, new AbortController().signal)) break;
  await eventually('the source has ended', () => hasEnded);
});
