import assert from 'node:assert/strict';
import { createRequire } from 'node:module';
import { expectBodies, NUMBERS, runAndExit } from './node-jobs.js';

/* ali-ons has neither transactions nor pop. */

const { Consumer, Message, Producer } = createRequire(import.meta.url)('ali-ons');

interface View {
  readonly body: Buffer;
  readonly reconsumeTimes: number;
}

// Without a name server, the client would ask its vendor's web server for one.
const client = {
  nameSrv: process.env.NAMESRV_ADDR || assert.fail('the name server is given'),
  httpclient: { request: () => assert.fail('the client needs no HTTP') },
};
const producer = new Producer({ ...client, producerGroup: 'producers' });
await producer.ready();

async function send(topic: string, body: string, properties = {}): Promise<{ messageQueue: { queueId: string } }> {
  const message = new Message(topic, 'wanted', body);
  Object.assign(message.properties, properties);
  const result = await producer.send(message);
  assert.equal(result.sendStatus, 'SEND_OK');
  return result;
}

function consume(name: string, filter: unknown = 'wanted', succeeds = (_: View) => true): string[] {
  const bodies: string[] = [];
  new Consumer({ ...client, consumerGroup: name, instanceName: name }).subscribe(name, filter, async (message: View) =>
    succeeds(message) ? void bodies.push(String(message.body)) : Consumer.ACTION_RETRY,
  );
  return bodies;
}

await runAndExit({
  async sends(name) {
    const bodies = [...NUMBERS, 'compressed'.repeat(1000)];
    await send(name, 'other', { TAGS: 'other' });
    await Promise.all(bodies.map((body) => send(name, body)));
    await expectBodies(consume(name), bodies);
  },
  async ordered(name) {
    const ofFirstQueue: string[] = [];
    for (const body of NUMBERS) if ((await send(name, body)).messageQueue.queueId === '0') ofFirstQueue.push(body);
    const bodies = consume(name);
    await expectBodies(bodies, NUMBERS);
    assert.ok(ofFirstQueue.length > 1);
    assert.deepEqual(
      bodies.filter((body) => ofFirstQueue.includes(body)),
      ofFirstQueue,
    );
  },
  async sql(name) {
    for (const price of NUMBERS) await send(name, price, { price });
    await expectBodies(consume(name, { expressionType: 'SQL92', subString: 'price BETWEEN 15 AND 16' }), ['15', '16']);
  },
  async retry(name) {
    await send(name, 'again');
    await expectBodies(
      consume(name, '*', ({ reconsumeTimes }) => reconsumeTimes === 1),
      ['again'],
    );
  },
  async delay(name) {
    await send(name, 'much later', { DELAY: '18' });
    await send(name, 'late', { DELAY: '1' });
    await expectBodies(consume(name), ['late']);
  },
});
