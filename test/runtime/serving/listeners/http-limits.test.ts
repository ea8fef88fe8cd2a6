import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { type AddressInfo, connect, type Socket } from 'node:net';
import { test } from 'node:test';
import { limitConnections } from '../../../../src/runtime/serving/listeners/http-limits.js';

test('http limits: a new connection replaces an idle or slow one, and none that waits for its answer', async (context) => {
  const server = createServer().listen(0, '127.0.0.1');
  limitConnections(server, 2);
  context.after(() => server.close().closeAllConnections());
  await once(server, 'listening');
  const accepted: Socket[] = [];
  server.on('connection', (socket) => accepted.push(socket));
  /** Returns which of the connections so far are open. */
  const open = async (text: string): Promise<boolean[]> => {
    const client = connect((server.address() as AddressInfo).port, '127.0.0.1').on('error', () => {});
    client.resume().write(text);
    await once(server, text === '' ? 'connection' : 'request');
    return accepted.map(({ destroyed }) => !destroyed);
  };
  const whole = 'GET / HTTP/1.1\r\nHost: a\r\n\r\n';
  await open(whole);
  assert.deepEqual(await open(''), [true, true]);
  assert.deepEqual(await open('PUT / HTTP/1.1\r\nHost: a\r\nContent-Length: 9\r\n\r\n'), [true, false, true]);
  assert.deepEqual(await open(whole), [true, false, false, true]);
  assert.deepEqual(await open(''), [true, false, false, true, false]);
});
