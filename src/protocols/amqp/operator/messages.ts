import { isUtf8 } from 'node:buffer';
import type { Settlement } from '../../../broker/queues/ports.js';
import type { GateRequest } from '../../../broker/topics/gate/ports.js';
import type { Message, Outcome } from '../message/ports.js';
import { Refusal } from '../message/refusal.js';
import type { Channel, ChannelReport, Delivery } from '../model/ports.js';
import { countInAll } from '../topology/exchange-meter.js';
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

/** The caller is over one of its rates. AMQP has no reply code for that, because it pauses the connection instead. */
export class RateRefusal extends Refusal {}

type Sender = Pick<GateRequest, 'entry' | 'caller'>;

function withChannel<Value>(
  site: OperatorSite,
  { tenant, user }: Acting,
  work: (channel: Channel, sender: Sender) => Promise<Value>,
): Promise<Value> {
  return withClient(site, vhostOf(site, tenant), user, async (client) => {
    const channel = await inModel<Channel>(site, (done) => done(client.openChannel(() => REPORT)));
    return work(channel, { entry: user === '' ? 'operator' : 'management', caller: { ...client.access.identity, clientId: '' } });
  });
}

function passGate({ gate }: OperatorSite, request: GateRequest): Refusal | null {
  const refusal = gate.admit(request);
  if (refusal === null) return null;
  if (refusal.check === 'bans') return new Refusal('ACCESS_REFUSED', 'the user is banned');
  return new RateRefusal('RESOURCE_ERROR', `a message or byte rate is exceeded; try again in ${Math.ceil(refusal.waitMs / 1000)} s`);
}

/** Answers when every queue has the message durably. @returns whether it was routed. */
async function publish(site: OperatorSite, ask: Publishing): Promise<boolean> {
  const message: Message = {
    exchange: shortText('the exchange', ask.exchange),
    routingKey: shortText('the routing key', ask.routingKey),
    properties: encodeProperties(propertiesOfJson(ask.properties)),
    body: Buffer.from(ask.payload, ask.encoding === 'base64' ? 'base64' : 'utf8'),
    sections: null,
  };
  if (message.properties.length > PROPERTIES_BYTES_MAX)
    throw new Refusal('PRECONDITION_FAILED', `the properties and headers are larger than ${PROPERTIES_BYTES_MAX} bytes`);
  const outcome = await withChannel(site, ask, (channel, sender) =>
    inModel<Outcome>(site, (done) => {
      const prepared = channel.prepare(message);
      if (prepared instanceof Refusal) return done(prepared);
      const refusal = passGate(site, { ...sender, direction: 'in', messages: 1, bytes: message.body.length + message.properties.length });
      if (refusal !== null) done(refusal);
      else if (!prepared.isRouted) {
        countInAll(prepared.routing.meters, 'incoming', site.nowMs());
        countInAll(prepared.routing.meters, 'unroutable', site.nowMs());
        done('released');
      } else
        site.findFullDisk(prepared.routing, (isFull) => {
          // An operator cannot be blocked like a connection, and the message must not be stored long after the request has timed out.
          if (isFull) done(new Refusal('INTERNAL_ERROR', 'the message was not published, because the broker is low on disk space'));
          else channel.publish(prepared, { onOutcome: (_, result) => done(result), onOutcomesEnd: () => {} }, 1);
          site.model.flush();
        });
    }),
  );
  if (outcome === 'refused') throw new Refusal('PRECONDITION_FAILED', 'Unable to publish message. Check queue limits.');
  if (outcome === 'invalid') throw new Refusal('PRECONDITION_FAILED', 'the message does not match the schema of its stream');
  if (outcome === 'failed') throw new Refusal('INTERNAL_ERROR', 'the message was not confirmed, and may or may not have been stored');
  return outcome === 'accepted';
}

/** Settles only after the last message, so that a requeued one is not taken twice. */
function take(site: OperatorSite, ask: Taking): Promise<readonly TakenMessage[]> {
  return withChannel(site, ask, async (channel, sender) => {
    const request: GateRequest = { ...sender, direction: 'out', messages: 0, bytes: 0 };
    const untilMs = site.monotonicMs() + TAKING_MS_MAX;
    const deliveries: Delivery[] = [];
    const taken: TakenMessage[] = [];
    let bytes = 0;
    const takeOne = (): Promise<boolean> =>
      inModel<boolean>(site, (done) => {
        const refusal = passGate(site, request);
        if (refusal !== null) return done(taken.length === 0 ? refusal : false);
        channel.get(ask.name, false, (result) => {
          if (result === null || result instanceof Refusal) return done(result ?? false);
          const message = takenOf(result.delivery, result.ready, ask);
          deliveries.push(result.delivery);
          taken.push(message);
          bytes += message.payload.length + result.delivery.message.properties.length;
          site.gate.charge({ ...request, messages: 1, bytes: message.bytes });
          return done(true);
        });
      });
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

export const MESSAGE_QUERIES = [
  { name: 'publish', on: 'all', run: publish },
  { name: 'take', on: 'all', run: take },
] as const;
