import type { Receiver } from '../../broker/core/model.js';
import { type Way, wayOf } from '../../broker/topics/routes/way.js';
import type { ListId } from '../../transport/ports.js';
import type { MqttSession } from './session.js';

/** No list: the group is small or needs a packet id for each. */
export const NO_LIST = -1;

/** Receivers of one topic who get the same bytes, but for the packet id. */
export interface Group extends Way {
  readonly version: 4 | 5;
  readonly noLocal: boolean;
  readonly sessions: MqttSession[];
  list: ListId;
}

/** A group with one receiver and what it was granted. */
export function groupOfOne(receiver: Receiver<MqttSession>, qos: 0 | 1 | 2 = receiver.qos): Group {
  const { subscriber, noLocal } = receiver;
  const { retainAsPublished, identifiers, copies } = wayOf(receiver);
  return { qos, retainAsPublished, identifiers, copies, version: subscriber.version, noLocal, sessions: [subscriber], list: NO_LIST };
}
