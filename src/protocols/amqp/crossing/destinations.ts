import { pack, unpack } from 'msgpackr';
import type { Destination, Grants, Records } from '../../../broker/streams/records/ports.js';
import type { Vhost } from '../access/ports.js';
import type { Message } from '../message/ports.js';
import { messageOf, toQueueMessage } from '../message/record.js';
import type { Routing } from '../topology/ports.js';
import type { CrossingParts } from './parts.js';
import { streamNameOf } from './stream-queues.js';

/** How a routed message stands to MQTT's topic tree. */
export interface TopicPart {
  /** The topic under which MQTT subscribers get it, or have got it. */
  readonly topic: string;
  readonly isPublished: boolean;
  /** The rights of its sender. Null if it needs none. */
  readonly grants: Pick<Grants, 'mayStore'> | null;
}

/**
 * The streams and the topic that get a record of a message. No stream and no MQTT subscriber gets it twice.
 * @param hasPassedTopics `amq.topic` has routed the message before, so it could circle if the bindings of a stream's topic got it.
 */
export function recordDestinations(
  { records }: CrossingParts,
  { tenant }: Vhost,
  routing: Routing,
  part: TopicPart | null,
  hasPassedTopics = false,
): Destination[] {
  const destinations: Destination[] = [];
  const isHeard =
    part !== null &&
    (part.isPublished || (records.isHeard(tenant, part.topic) !== false && mayEnterStream(records, tenant, routing, part)));
  if (isHeard && !part.isPublished) destinations.push({ kind: 'topic', name: part.topic });
  for (const queue of routing.queues) {
    if (queue.type !== 'stream') continue;
    const name = streamNameOf(records, queue.name);
    if (!isHeard)
      destinations.push(hasPassedTopics || routing.reachesTopics ? { kind: 'stream', name } : records.withQueues({ kind: 'stream', name }));
    else if (records.streamOfTopic(tenant, part.topic) !== name) destinations.push({ kind: 'log', name });
  }
  return destinations;
}

/** A routing key that is the name of a stream reaches it only through a binding, or with the sender's permission on that stream. */
function mayEnterStream(records: Records, tenant: string, { queues }: Routing, { topic, grants }: TopicPart): boolean {
  if (grants === null || grants.mayStore(topic)) return true;
  const stream = records.streamOfTopic(tenant, topic);
  return queues.some(({ type, name }) => type === 'stream' && streamNameOf(records, name) === stream);
}

/** A message that waits in a delayed exchange. */
export interface Delayed {
  readonly vhostId: number;
  readonly exchange: string;
  /** Whose rights it has. Undefined if it needs none. */
  readonly principal: string | undefined;
  /** The topic under which it has been in MQTT's topic tree already. */
  readonly topic: string | null;
  readonly message: Message;
}

/** This shape is part of the data format. */
type Stored = readonly [
  vhostId: number,
  exchange: string,
  principal: string | null,
  topic: string | null,
  key: Uint8Array,
  body: Uint8Array,
];

export function encodeDelayed({ vhostId, exchange, principal, topic, message }: Delayed): Uint8Array {
  const { key, value } = toQueueMessage(message, 0, null);
  return pack([vhostId, exchange, principal ?? null, topic, key, value] satisfies Stored);
}

export function decodeDelayed(bytes: Uint8Array): Delayed {
  const [vhostId, exchange, principal, topic, key, value] = unpack(bytes) as Stored;
  return { vhostId, exchange, principal: principal ?? undefined, topic, message: messageOf({ key, headers: null, value }) };
}

export function vhostIdOfDelayed(bytes: Uint8Array): number {
  return (unpack(bytes) as Stored)[0];
}

/** All messages of one exchange wait in one log group, so that they come back in order. */
export function delayKeyOf({ vhostId, exchange }: Delayed): string {
  return `${vhostId}/${exchange}`;
}
