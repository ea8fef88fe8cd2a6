import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, type IncomingMessage, request, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { type TestContext, test } from 'node:test';
import { EventStream, WAITING_BYTES_MAX } from '../../../src/admin/http/event-stream.js';
import type { NodeEvent } from '../../../src/admin/questions/events.js';
import { eventually } from '../../resilience/deadline.js';

/** A stream over a real connection, whose reader reads when it is told to. */
async function open(context: TestContext): Promise<{ response: ServerResponse; reader: IncomingMessage }> {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  context.after(() => {
    server.close();
    server.closeAllConnections();
  });
  const asked = once(server, 'request');
  const client = request({ port: (server.address() as AddressInfo).port, agent: false }).end();
  const answered = once(client, 'response');
  const [, response] = (await asked) as [IncomingMessage, ServerResponse];
  response.flushHeaders();
  const [reader] = (await answered) as [IncomingMessage];
  reader.on('error', () => {}); // It is cut off.
  return { response, reader };
}

const eventOf = (name: NodeEvent['name'], length: number): NodeEvent => ({
  id: 'r-1',
  name,
  tenant: null,
  data: JSON.stringify('x'.repeat(length)),
});

test('event stream: for who reads nothing messages are left out, at most 1 MB waits, and after a while it is cut off', async (context) => {
  const { response } = await open(context);
  let nowMs = 0;
  const stream = new EventStream(response, () => nowMs);
  stream.begin('r-0');
  for (let i = 0; i < 1000; i += 1) {
    stream.take(eventOf('message', 60_000));
    assert.ok(response.writableLength <= WAITING_BYTES_MAX);
    await new Promise((resolve) => setImmediate(resolve));
  }
  assert.ok(response.writableLength > 0, 'the kernel took what it takes');
  nowMs = 19_000;
  stream.tick();
  assert.equal(stream.fault, null);
  nowMs = 21_000;
  stream.tick();
  assert.equal(stream.fault, 'the client stopped reading');
  assert.ok(response.destroyed);
});

test('event stream: an alarm is never left out: who has no room for it is cut off, and can come back', async (context) => {
  const { response } = await open(context);
  const stream = new EventStream(response, () => 0);
  for (let i = 0; i < 1000 && stream.fault === null; i += 1) {
    stream.take(eventOf('alarm', 60_000));
    assert.ok(response.writableLength <= WAITING_BYTES_MAX);
    await new Promise((resolve) => setImmediate(resolve));
  }
  assert.equal(stream.fault, 'the client reads too slowly');
});

test('event stream: who reads again hears how many were left out', async (context) => {
  const { response, reader } = await open(context);
  const stream = new EventStream(response, () => 0);
  for (let i = 0; i < 1000; i += 1) {
    stream.take(eventOf('message', 60_000));
    await new Promise((resolve) => setImmediate(resolve));
  }
  let text = '';
  reader.setEncoding('utf8').on('data', (chunk: string) => {
    text += chunk;
  });
  await eventually('all is read', () => response.writableLength === 0);
  stream.take(eventOf('message', 10));
  stream.end();
  await once(reader, 'end');
  const told = text.match(/^event: message$/gm)?.length ?? 0;
  // The kernel may take more bytes in between, and then there are several gaps.
  const gaps = text.matchAll(/^event: skipped\ndata: \{"count":(\d+),"of":"messages"\}$/gm);
  const count = gaps.reduce((sum, [, skipped]) => sum + Number(skipped), 0);
  assert.ok(count > 0);
  assert.equal(told + count, 1001);
});
