import assert from 'node:assert/strict';
import { once } from 'node:events';
import { test } from 'node:test';
import { MessageChannel } from 'node:worker_threads';
import { RemoteLink } from '../../../../src/runtime/serving/storage/remote-link.js';

test('remote link: a call waits for a port, and one that was sent fails when the thread is replaced', async (context) => {
  const link = new RemoteLink();
  context.after(() => link.close());
  const lost = link.remove('a');
  const first = new MessageChannel();
  link.connect(first.port1);
  assert.deepEqual((await once(first.port2, 'message'))[0].call, { verb: 'remove', name: 'a' });
  link.connect(null);
  await assert.rejects(lost, { name: 'ObjectError', fault: 'unavailable' });

  const waiting = link.read('b');
  const second = new MessageChannel();
  link.connect(second.port1);
  const [{ id }] = await once(second.port2, 'message');
  assert.ok(link.settleMs > 0, 'local copies are kept until the engine is known');
  second.port2.postMessage({ kind: 'opened', settleMs: 0 });
  second.port2.postMessage({ kind: 'failed', id, fault: 'denied', message: 'no right' });
  await assert.rejects(waiting, { name: 'ObjectError', fault: 'denied', message: 'no right' });
  assert.equal(link.settleMs, 0);
});

test('remote link: a call settles within two minutes even if no thread answers', async (context) => {
  context.mock.timers.enable({ apis: ['setTimeout'] });
  const call = new RemoteLink().read('a');
  context.mock.timers.tick(120_000);
  await assert.rejects(call, { fault: 'timeout' });
});

test('remote link: a call outlasts two minutes while the thread reports progress', async (context) => {
  context.mock.timers.enable({ apis: ['setTimeout'] });
  const link = new RemoteLink();
  context.after(() => link.close());
  const { port1, port2 } = new MessageChannel();
  link.connect(port1);
  const call = link.read('a');
  const [{ id }] = await once(port2, 'message');
  for (let round = 0; round < 3; round += 1) {
    context.mock.timers.tick(100_000);
    port2.postMessage({ kind: 'extended', id });
    await once(port1, 'message');
  }
  port2.postMessage({ kind: 'done', id, result: null });
  assert.equal(await call, null);
});
