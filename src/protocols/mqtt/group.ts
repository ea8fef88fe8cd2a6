import type { Receiver } from '../../broker/core/model.js';
import { type Way, wayOf } from '../../broker/topics/routes/way.js';
import type { ListId } from '../../transport/ports.js';
import type { MqttSession } from './session.js';

/** No list: the group is small or needs a packet id for each. */
export const NO_LIST = -1;
/** A group with this many receivers gets a list, and no topic aliases. */
export const LIST_FROM = 4;

/** Receivers of one topic who get the same bytes, but for the packet id. */
export interface Group extends Way {
  readonly version: 4 | 5;
  readonly noLocal: boolean;
  readonly sessions: MqttSession[];
  /** The lowest Maximum Packet Size among the sessions. */
  packetBytesMax: number;
  list: ListId;
}

/** A group with one receiver and what it was granted. */
export function groupOfOne(receiver: Receiver<MqttSession>, qos: 0 | 1 | 2 = receiver.qos): Group {
  const { subscriber, noLocal } = receiver;
  const { version, packetBytesMax } = subscriber;
  const { retainAsPublished, identifiers, copies } = wayOf(receiver);
  return { qos, retainAsPublished, identifiers, copies, version, noLocal, sessions: [subscriber], packetBytesMax, list: NO_LIST };
}
