import type { FieldTable } from '../../../src/protocols/amqp/wire/fields.js';
import { messageFrames, request } from '../../protocols/amqp/classic/frames.js';
import { AmqpChannel } from './amqp-channel.js';
import { payloadOf } from './book.js';
import { AGE_MS } from './limits.js';
import { BACK_OFF_MS, type Part, type Send } from './round.js';

const MESSAGES = 40;
const LENGTH_MAX = 10;
const ARGUMENTS: Readonly<Record<'no limit' | 'a maximum length' | 'a time to live', FieldTable>> = {
  'no limit': [],
  'a maximum length': [['x-max-length', { type: 'I', value: LENGTH_MAX }]],
  'a time to live': [['x-message-ttl', { type: 'I', value: AGE_MS }]],
};

/** A durable queue whose consumer starts at once or late. The queue drops its oldest messages at its limit. */
export async function amqpQueue(part: Part, limit: keyof typeof ARGUMENTS): Promise<void> {
  const { name: queue, actor } = part;
  const account = part.open(`AMQP queue with ${limit}`);
  account.excuseOf = (entry) => {
    if (limit === 'a maximum length' && account.entries.length - entry.index > LENGTH_MAX) return ['amqp queue-limit'];
    // A message that was held for a consumer of a dead node returns after later ones have been delivered.
    const isOld = part.round.hasCrashed || account.ageWhenPassed(entry) >= AGE_MS;
    return limit === 'a time to live' && isOld ? ['amqp expired'] : [];
  };
  const publisher = new AmqpChannel(part, [
    request(1, 'queue.declare', { queue, durable: true, arguments: ARGUMENTS[limit] }),
    request(1, 'confirm.select'),
  ]);
  const send: Send = async (entries) => {
    for (const entry of entries) {
      await publisher.open();
      const answer = await publisher.ask(...messageFrames(1, { routingKey: queue }, payloadOf(entry), { deliveryMode: 2 }));
      if (answer?.name === 'basic.ack') entry.acknowledgedMs = actor.nowMs;
    }
  };
  const consumer = new AmqpChannel(part, [request(1, 'basic.qos', { prefetchCount: 4 }), request(1, 'basic.consume', { queue })]);
  consumer.onMessage = (body) => account.take(body, actor.nowMs);
  let isOver = false;
  const consume = async (): Promise<void> => {
    for (await actor.sleep(part.pick([0, 1500, 2500])); !isOver; await actor.sleep(BACK_OFF_MS)) await consumer.open();
  };
  const produce = async (): Promise<void> => {
    await part.publish(account, send, MESSAGES, 1, 40);
    await part.calm();
    await part.until(() => consumer.isOpen);
    await part.drain(account, send);
    isOver = true;
  };
  await publisher.open();
  await part.ready();
  await Promise.all([consume(), produce()]);
  publisher.close();
  // A message that is held for a consumer of a dead node is still waiting, and arrives while the round waits for its counts.
  if (!part.round.hasCrashed) consumer.close();
}
