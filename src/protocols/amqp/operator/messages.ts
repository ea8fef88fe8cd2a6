import { isUtf8 } from 'node:buffer';
import type { Settlement } from '../../../broker/queues/ports.js';
import type { Message, Outcome } from '../message/ports.js';
import { Refusal } from '../message/refusal.js';
import type { Channel, ChannelReport, Delivery } from '../model/ports.js';
import { decodeProperties, encodeProperties } from '../wire/properties.js';
import { asBuffer } from '../wire/text.js';
import { jsonOfProperties, propertiesOfJson, shortText } from './json-fields.js';
import type { Acting, Publishing, TakenMessage, Taking } from './ports.js';
import { inModel, type OperatorSite, vhostOf, withClient } from './site.js';

/* Publishing one message and taking some from a queue, for operators. */

/** Taking ends at these limits, so that the messages reach main before it stops waiting. */
const TAKEN_BYTES_MAX = 8 * 2 ** 20;
const TAKING_MS_MAX = 2000;

/** AMQP 0-9-1 delivers the properties in one frame. This fits the usual `frame_max` of 128 KiB. */
const PROPERTIES_BYTES_MAX = 128 * 1024 - 20;

const REPORT: ChannelReport = {
  number: 1,
  prefetch: 0,
  globalPrefetch: 0,
  isConfirming: true,
  isTransactional: false,
  unconfirmed: 0,
  uncommitted: 0,
};

const SETTLEMENTS: Readonly<Record<Taking['mode'], Settlement>> = {
  requeue: { kind: 'release', isFailure: false, delayMs: 0 },
  'requeue-failed': { kind: 'release', isFailure: true, delayMs: 0 },
  remove: { kind: 'accept' },
  reject: { kind: 'reject' },
};

function withChannel<Value>(site: OperatorSite, { tenant, user }: Acting, work: (channel: Channel) => Promise<Value>): Promise<Value> {
  return withClient(site, vhostOf(site, tenant), user, async (client) =>
    work(await inModel<Channel>(site, (done) => done(client.openChannel(() => REPORT)))),
  );
}

/** Answers when every queue has the message durably. @returns whether it was routed. */
export async function publish(site: OperatorSite, ask: Publishing): Promise<boolean> {
  const message: Message = {
    exchange: shortText('the exchange', ask.exchange),
    routingKey: shortText('the routing key', ask.routingKey),
    properties: encodeProperties(propertiesOfJson(ask.properties)),
    body: Buffer.from(ask.payload, ask.encoding === 'base64' ? 'base64' : 'utf8'),
    sections: null,
  };
  if (message.properties.length > PROPERTIES_BYTES_MAX)
    throw new Refusal('PRECONDITION_FAILED', `the properties and headers are larger than ${PROPERTIES_BYTES_MAX} bytes`);
  const outcome = await withChannel(site, ask, (channel) =>
    inModel<Outcome>(site, (done) => {
      const prepared = channel.prepare(message);
      if (prepared instanceof Refusal) done(prepared);
      else if (!prepared.isRouted) done('released');
      else channel.publish(prepared, { onOutcome: (_, result) => done(result), onOutcomesEnd: () => {} }, 1);
    }),
  );
  if (outcome === 'refused') throw new Refusal('PRECONDITION_FAILED', 'Unable to publish message. Check queue limits.');
  if (outcome === 'invalid') throw new Refusal('PRECONDITION_FAILED', 'the message does not match the schema of its stream');
  if (outcome === 'failed') throw new Refusal('INTERNAL_ERROR', 'the message was not confirmed, and may or may not have been stored');
  return outcome === 'accepted';
}

/** Settles only after the last message, so that a requeued one is not taken twice. */
export function take(site: OperatorSite, ask: Taking): Promise<readonly TakenMessage[]> {
  return withChannel(site, ask, async (channel) => {
    const untilMs = site.monotonicMs() + TAKING_MS_MAX;
    const deliveries: Delivery[] = [];
    const taken: TakenMessage[] = [];
    let bytes = 0;
    const takeOne = (): Promise<boolean> =>
      inModel<boolean>(site, (done) =>
        channel.get(ask.name, false, (result) => {
          if (result === null || result instanceof Refusal) return done(result ?? false);
          const message = takenOf(result.delivery, result.ready, ask);
          deliveries.push(result.delivery);
          taken.push(message);
          bytes += message.payload.length + result.delivery.message.properties.length;
          return done(true);
        }),
      );
    while (taken.length < ask.count && bytes < TAKEN_BYTES_MAX && site.monotonicMs() < untilMs) if (!(await takeOne())) break;
    if (deliveries.length > 0) await inModel<boolean>(site, (done) => channel.settle(deliveries, SETTLEMENTS[ask.mode], done));
    return taken;
  });
}

function takenOf({ message, isRedelivered }: Delivery, remaining: number, { encoding, payloadBytesMax }: Taking): TakenMessage {
  const body = asBuffer(message.body).subarray(0, payloadBytesMax ?? undefined);
  const isText = encoding === 'auto' && isUtf8(body);
  return {
    exchange: message.exchange,
    routingKey: message.routingKey,
    isRedelivered,
    remaining,
    properties: jsonOfProperties(decodeProperties(message.properties)),
    bytes: message.body.length,
    payload: body.toString(isText ? 'utf8' : 'base64'),
    encoding: isText ? 'text' : 'base64',
  };
}
