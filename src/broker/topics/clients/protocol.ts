import type { Receiver } from '../../core/model.js';
import type { Session } from './session.js';

/*
  A wire protocol on one shard, as the broker sees it. The broker owns the life of a message: it stores, indexes, delivers and keeps it for who is away.
  A protocol knows its wire: it makes frames of what its clients send, and bytes of what they get.
*/
export interface Protocol {
  readonly name: string;
  /** A session of one of its clients that an earlier process, or another shard, has kept. It is off line. */
  makeSession(key: string): Session;
  /** Delivers messages to a set of subscribers. It serves any topics of their filters, until their sessions or subscriptions change. */
  fanOut(receivers: readonly Receiver<Session>[]): FanOut;
  /** The same for one of them alone, such as a member of a shared subscription. */
  fanOutToOne(receiver: Receiver<Session>): FanOut;
}

/** Receivers that are ready to be sent to. Several plans may share them. */
export interface FanOut {
  /** The run in `context.run`, to all of them. */
  deliver(): void;
  /** Delivers all runs of `context.deliveries` at once. Without this method, `deliver` is called for each of them. */
  deliverBatch?(): void;
  /** It is not used any more. */
  release(): void;
}

/** The protocol of sessions whose rows name none. */
export const DEFAULT_PROTOCOL = 'mqtt';
