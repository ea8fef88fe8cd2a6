import type { StreamPosition, UsedStream } from '../../../broker/topics/clients/ports.js';
import type { Access, Vhost } from '../access/ports.js';
import type { Message, Outcome } from '../message/ports.js';
import type { Refusal } from '../message/refusal.js';
import type { Delivery, Done, SubscribeOptions, Subscription, SubscriptionEvents } from '../model/ports.js';
import type { BindingSpec, QueueEntry, QueueSpec, Routing } from '../topology/ports.js';

/** A subscription to a stream. */
export interface StreamReader extends Omit<Subscription, 'queue'> {
  /** Null once the reader is closed. */
  readonly stream: UsedStream | null;
  positions(): readonly StreamPosition[];
  /** Nothing is delivered meanwhile, whatever the credit. */
  pause(isPaused: boolean): void;
  close(): void;
}

export interface StreamEvents extends Pick<SubscriptionEvents, 'onEnded'> {
  onMessages(messages: readonly Pick<Delivery, 'message' | 'offset'>[]): void;
}

/**
 * The destinations of a message that are no queues of the broker: streams, MQTT subscribers and delayed exchanges. The model checks the
 * rights of AMQP; the rules about streams and MQTT topics are checked here.
 */
export interface Crossing {
  /** Refuses a message that the client may not send to the streams or the MQTT topic of its routing. */
  check(access: Access, routing: Routing, message: Message): Refusal | null;
  /** Whether an MQTT subscriber or a stream takes a message that reaches `amq.topic`. Null while another node is being asked. */
  isHeard(vhost: Vhost, message: Message): boolean | null;
  /** Waits for the result after `isHeard` has returned null. */
  findHeard(vhost: Vhost, message: Message, done: (isHeard: boolean) => void): void;
  /** Sends the message to the streams, topics and delayed exchanges of its routing. The bytes are valid until `flush`. */
  publish(access: Access, routing: Routing, message: Message, done: (outcome: Outcome) => void): void;
  flush(): void;
  /**
   * The same for a dead letter of `source`, within the `DeadLetterRouter`. It commits together with the settlement, and has the rights of
   * whoever declared the queue. @returns false if it has to be tried again later.
   */
  relay(source: QueueEntry, routing: Routing, message: Message): boolean;
  /** Describes the client for `QueueEntry.declaredBy`. */
  principalOf(access: Access): string;
  /** Precedes every bind. It refuses a binding from `amq.topic` or to a stream that the rules forbid. `done` often comes within the call. */
  admitBinding(access: Access, binding: BindingSpec, done: Done<null>): void;
  /** Any stream of the tenant as a stream queue, also one that was never declared over AMQP. */
  findStream(vhost: Vhost, name: string): QueueEntry | undefined;
  /** Creates the stream unless it exists. The topology gets its entry afterwards. */
  createStream(access: Access, queue: QueueSpec, done: Done<null>): void;
  deleteStream(access: Access, queue: QueueEntry, done: Done<null>): void;
  /** `done` gets the number of its messages. */
  countStream(vhost: Vhost, queue: QueueEntry, done: (messages: number) => void): void;
  readStream(access: Access, queue: QueueEntry, options: SubscribeOptions, events: StreamEvents, done: Done<StreamReader>): void;
}
