import assert from 'node:assert/strict';
import { createRequire } from 'node:module';
import { expectBodies, NUMBERS, runAndExit } from './node-jobs.js';

const { ConsumeResult, FilterExpression, Producer, PushConsumer, SimpleConsumer } = createRequire(import.meta.url)(
  'rocketmq-client-nodejs',
);

interface View {
  readonly body: Buffer;
  readonly deliveryAttempt: number;
}

const [COMMIT, ROLLBACK, SQL] = [1, 2, 2];
const client = { endpoints: process.env.ROCKETMQ_ENDPOINTS ?? assert.fail('the endpoints are given'), namespace: '' };
const checker = { check: async ({ body }: View) => (body.includes('committed') ? COMMIT : ROLLBACK) };
const producer = new Producer({ ...client, checker, topic: `${process.env.TOPIC}-transactions` });
await producer.startup();

const send = (topic: string, body: string, more = {}, transaction?: object) =>
  producer.send({ topic, body: Buffer.from(body), ...more }, transaction);

/** @returns the bodies that are consumed with success. */
async function consume(name: string, filter: unknown = '*', succeeds = (_: View) => true): Promise<string[]> {
  const bodies: string[] = [];
  const messageListener = {
    consume(message: View) {
      if (!succeeds(message)) return ConsumeResult.FAILURE;
      bodies.push(String(message.body));
      return ConsumeResult.SUCCESS;
    },
  };
  await new PushConsumer({ ...client, consumerGroup: name, subscriptions: new Map([[name, filter]]), messageListener }).startup();
  return bodies;
}

await runAndExit({
  async sends(name) {
    await send(name, 'other', { tag: 'other' });
    await Promise.all(NUMBERS.map((body) => send(name, body, { tag: 'wanted' })));
    await expectBodies(await consume(name, 'wanted'), NUMBERS);
  },
  async ordered(name) {
    for (const body of NUMBERS) await send(name, body, { messageGroup: 'customer' });
    await expectBodies(await consume(name), NUMBERS, true);
  },
  async sql(name) {
    for (const price of NUMBERS) await send(name, price, { properties: new Map([['price', price]]) });
    await expectBodies(await consume(name, new FilterExpression('price BETWEEN 15 AND 16', SQL)), ['15', '16']);
  },
  async retry(name) {
    await send(name, 'again');
    await expectBodies(await consume(name, '*', ({ deliveryAttempt }) => deliveryAttempt === 2), ['again']);
  },
  async delay(name) {
    const { recallHandle, messageId } = await send(name, 'recalled', { delay: 600_000 });
    assert.equal(String((await producer.recallMessage(name, recallHandle)).messageId), messageId);
    await send(name, 'late', { delay: 1000 });
    await expectBodies(await consume(name), ['late']);
  },
  async transactions(name) {
    for (const body of ['rolled back', 'committed', 'abandoned, then rolled back', 'abandoned, then committed']) {
      const transaction = producer.beginTransaction();
      await send(name, body, {}, transaction);
      if (body === 'committed') await transaction.commit();
      if (body === 'rolled back') await transaction.rollback();
    }
    await expectBodies(await consume(name), ['abandoned, then committed', 'committed']);
  },
  async pop(name) {
    const { messageId } = await send(name, 'leased', { tag: 'red', keys: ['a', 'b'] });
    const consumer = new SimpleConsumer({ ...client, consumerGroup: name, subscriptions: new Map([[name, '*']]) });
    await consumer.startup();
    await consumer.changeInvisibleDuration((await consumer.receive())[0], 100);
    const [again] = await consumer.receive();
    assert.deepEqual([again.messageId, again.tag, again.keys, again.deliveryAttempt], [messageId, 'red', ['a', 'b'], 2]);
    await consumer.ack(again);
  },
});
