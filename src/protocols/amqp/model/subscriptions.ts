import type { Consumer, ConsumerEnd, ConsumerOptions, Delivery as QueueDelivery, Settlement } from '../../../broker/queues/ports.js';
import type { OpenConsumer, UsedStream } from '../../../broker/topics/clients/ports.js';
import { COUNT } from '../../../telemetry/metrics/slots.js';
import type { Access } from '../access/ports.js';
import type { StreamReader } from '../crossing/ports.js';
import { annotated } from '../message/annotations.js';
import type { Message } from '../message/ports.js';
import { messageOf } from '../message/record.js';
import type { QueueEntry } from '../topology/ports.js';
import type { ModelContext } from './context.js';
import type { Delivery, SubscribeOptions, Subscription, SubscriptionEnd, SubscriptionEvents } from './ports.js';

/** Takes the place of a message that has been handed over, so that unsettled deliveries keep no bodies in memory. */
export const NO_MESSAGE: Message = { exchange: '', routingKey: '', properties: new Uint8Array(0), body: new Uint8Array(0), sections: null };

interface Unsent {
  readonly deliveries: Delivery[];
  readonly settlement: Settlement;
  readonly done: ((isDurable: boolean) => void) | undefined;
}

/** The channel of a subscription. */
export interface SourceOwner {
  readonly sources: Set<Source>;
  readonly isClosed: boolean;
  readonly access: Access;
}

/** What the three kinds of subscription share. It stays with its channel until it has stopped and holds nothing. */
export abstract class Source implements Subscription {
  abstract readonly queue: QueueEntry;
  readonly options: SubscribeOptions;
  /** It gets no further messages. */
  isStopped = false;
  isClosed = false;
  protected readonly context: ModelContext;
  protected readonly events: SubscriptionEvents;
  protected readonly owner: SourceOwner;
  /** Null until it has started, and for direct replies. */
  #observed: OpenConsumer | null = null;

  constructor(context: ModelContext, owner: SourceOwner, options: SubscribeOptions, events: SubscriptionEvents) {
    this.context = context;
    this.options = options;
    this.events = events;
    this.owner = owner;
    owner.sources.add(this);
  }

  /** The number of deliveries that a queue still waits to have settled. */
  get held(): number {
    return 0;
  }

  abstract grant(messages: number): void;
  abstract drain(done: () => void): void;
  abstract cancel(done: () => void): void;

  settle(_deliveries: readonly Delivery[], _settlement: Settlement, done?: (isDurable: boolean) => void): void {
    done?.(true);
  }

  pause(_isPaused: boolean): void {}

  /** The first step of closing a channel. */
  stop(): void {
    this.isStopped = true;
  }

  close(_isFailure: boolean): void {
    this.isStopped = true;
    this.isClosed = true;
    this.owner.sources.delete(this);
    if (this.#observed !== null) this.owner.access.activity?.consumers.delete(this.#observed);
  }

  /** Closes it, and tells the wire unless that has cancelled it. */
  end(why: SubscriptionEnd): void {
    const wasStopped = this.isStopped;
    this.close(false);
    if (!wasStopped) this.events.onEnded(why);
    this.context.flush();
  }

  protected get stream(): UsedStream | null {
    return null;
  }

  /** Shows the consumer to operators until it is closed. */
  protected observe(consumer: OpenConsumer): void {
    if (this.isClosed) return;
    this.#observed = consumer;
    this.owner.access.activity?.consumers.add(consumer);
    this.#countRead(0, 0);
  }

  #countRead(messages: number, bytes: number): void {
    const name = this.#observed === null ? '' : this.queue.name;
    this.owner.access.activity?.readQueue(name, this.stream, messages, bytes, this.context.parts.nowMs());
  }

  protected handOver(deliveries: readonly Delivery[]): void {
    this.context.parts.counts[COUNT.amqpMessagesSent] += deliveries.length;
    for (const { isRedelivered } of deliveries) if (isRedelivered) this.context.parts.traffic.totals.redelivered += 1;
    let bytes = 0;
    for (const { message } of deliveries) bytes += message.body.length;
    this.#countRead(deliveries.length, bytes);
    this.owner.access.meterOutput(deliveries.length, bytes);
    this.events.onDeliveries(deliveries);
    for (const delivery of deliveries) delivery.message = NO_MESSAGE;
  }

  /** Passes on messages that need no settlement. */
  protected pass(messages: readonly Pick<Delivery, 'message' | 'offset'>[]): void {
    this.handOver(
      messages.map(({ message, offset }) => ({
        message,
        source: this,
        isRedelivered: false,
        failures: 0,
        offset,
        note: null,
        attachment: 0,
        tag: 0,
      })),
    );
    this.context.flush();
  }
}

/** A consumer of a classic or quorum queue. */
export class QueueSource extends Source {
  override readonly queue: QueueEntry;
  hasStarted = false;
  #consumer: Consumer | null = null;
  #held = 0;
  #credit = 0;
  /** The latest settlement. It leaves with the next flush, together with the credit that it has freed. */
  #unsent: Unsent | null = null;
  /** Its cancellation is confirmed, so no delivery is on its way. */
  #isCancelled = false;
  #isDeleted = false;

  constructor(context: ModelContext, owner: SourceOwner, queue: QueueEntry, options: SubscribeOptions, events: SubscriptionEvents) {
    super(context, owner, options, events);
    this.queue = queue;
  }

  override get held(): number {
    return this.#held;
  }

  /** @param done gets null, or why the consumer was refused. It is never called within this call. */
  start(options: ConsumerOptions, done: (refused: ConsumerEnd | null) => void): void {
    this.#consumer = this.context.parts.queues.consume(this.queue.storage, options, {
      onStarted: () => {
        this.hasStarted = true;
        this.observe({ queue: this.queue.name, unacknowledged: () => this.#held, positions: () => [] });
        done(null);
      },
      onDeliveries: (deliveries) => this.#deliver(deliveries),
      onEnded: (why) => {
        this.#isDeleted = why === 'no-queue';
        if (this.hasStarted) this.end(why === 'timeout' ? 'timeout' : 'deleted');
        else {
          this.close(false);
          done(why);
        }
      },
    });
  }

  override grant(messages: number): void {
    this.#credit += messages;
    this.context.unflushed.add(this);
  }

  override drain(done: () => void): void {
    const answer = this.context.answering<void>(this.owner, done);
    this.context.inOrder(() => this.#consumer?.drain(answer));
  }

  override cancel(done: () => void): void {
    this.isStopped = true;
    this.context.flush();
    this.#consumer?.cancel(() => {
      this.finishPulling();
      whenAutoDeleted(this.context, this.queue, this.context.answering<void>(this.owner, done));
    });
  }

  /** No delivery is on its way any more, so the consumer is closed with its last settlement. */
  finishPulling(): void {
    this.isStopped = true;
    this.#isCancelled = true;
    this.context.unflushed.add(this);
  }

  override settle(deliveries: readonly Delivery[], settlement: Settlement, done?: (isDurable: boolean) => void): void {
    const isPlain = settlement.kind === 'accept' && done === undefined;
    const mayJoin = isPlain && this.#unsent?.settlement.kind === 'accept' && this.#unsent.done === undefined;
    if (!isPlain) this.context.flush();
    else if (!mayJoin) this.#sendSettlement(0);
    if (this.#consumer === null || this.isClosed) {
      done?.(this.#isDeleted); // The messages of a deleted queue cannot come back.
      return;
    }
    this.#unsent ??= { deliveries: [], settlement, done };
    for (const delivery of deliveries) this.#unsent.deliveries.push(delivery);
    this.#held -= deliveries.length;
    this.context.unflushed.add(this);
  }

  flush(): void {
    if (this.isClosed) return;
    const credit = this.isStopped ? 0 : this.#credit;
    this.#credit = 0;
    this.#sendSettlement(credit);
    if (this.#isCancelled && this.#held === 0) this.close(false);
  }

  override pause(isPaused: boolean): void {
    this.#consumer?.pause(isPaused);
  }

  override stop(): void {
    if (!this.isStopped) this.#consumer?.stop();
    super.stop();
  }

  override close(isFailure: boolean): void {
    if (this.isClosed) return;
    this.#sendSettlement(0);
    super.close(isFailure);
    this.#consumer?.close(isFailure);
  }

  #sendSettlement(credit: number): void {
    const unsent = this.#unsent;
    this.#unsent = null;
    if (unsent !== null && this.#consumer !== null) this.#settleNow(this.#consumer, unsent, credit);
    else if (credit > 0) this.#consumer?.grant(credit);
  }

  #settleNow(consumer: Consumer, { deliveries, settlement, done }: Unsent, credit: number): void {
    const retry = this.context.parts.topology.queueByStorage(this.queue.storage)?.settings.delayedRetry ?? null;
    const isDelayed =
      settlement.kind === 'release' &&
      settlement.delayMs === 0 &&
      retry !== null &&
      retry.type !== (settlement.isFailure ? 'returned' : 'failed');
    if (!isDelayed) {
      consumer.settle(deliveries, settlement, done, credit);
      return;
    }
    const each = allOf(deliveries.length, done);
    for (const delivery of deliveries) {
      const count = Math.max(1, delivery.failures + (settlement.isFailure ? 1 : 0));
      consumer.settle([delivery], { ...settlement, delayMs: Math.min(retry.minMs * count, retry.maxMs) }, each);
    }
    if (credit > 0) consumer.grant(credit);
  }

  #deliver(deliveries: readonly QueueDelivery[]): void {
    if (!this.options.acceptsAtOnce) this.#held += deliveries.length;
    let message: Message | undefined;
    this.handOver(
      deliveries.map((delivery) => {
        const { isRedelivered, failures, attachment, tag } = delivery;
        const note = delivery.note && Uint8Array.from(delivery.note);
        message = annotated(messageOf(delivery, message), note);
        return { message, source: this, isRedelivered, failures, offset: -1, note, attachment, tag };
      }),
    );
    this.context.flush();
  }
}

/** A consumer of a stream. Nothing is removed, so settling does nothing. */
export class StreamSource extends Source {
  override readonly queue: QueueEntry;
  reader: StreamReader | null = null;

  constructor(context: ModelContext, owner: SourceOwner, queue: QueueEntry, options: SubscribeOptions, events: SubscriptionEvents) {
    super(context, owner, options, events);
    this.queue = queue;
  }

  begin(reader: StreamReader): void {
    this.reader = reader;
    this.observe({ queue: null, unacknowledged: () => 0, positions: () => reader.positions() });
  }

  protected override get stream(): UsedStream | null {
    return this.reader?.stream ?? null;
  }

  onMessages(messages: readonly Pick<Delivery, 'message' | 'offset'>[]): void {
    if (!this.isClosed) this.pass(messages);
  }

  onEnded(why: SubscriptionEnd): void {
    this.end(why);
  }

  override grant(messages: number): void {
    this.reader?.grant(messages);
  }

  override pause(isPaused: boolean): void {
    this.reader?.pause(isPaused);
  }

  override drain(done: () => void): void {
    this.reader?.drain(this.context.answering<void>(this.owner, done));
  }

  override cancel(done: () => void): void {
    this.close(false);
    done();
  }

  override close(isFailure: boolean): void {
    super.close(isFailure);
    this.reader?.close();
    this.reader = null;
  }
}

/** Returns a callback that calls `done` after so many calls, with whether all of them had true. */
export function allOf(count: number, done?: (isTrue: boolean) => void): ((isTrue: boolean) => void) | undefined {
  if (done === undefined) return undefined;
  let left = count;
  let areAllTrue = true;
  if (count === 0) done(true);
  return (isTrue) => {
    areAllTrue &&= isTrue;
    left -= 1;
    if (left === 0) done(areAllTrue);
  };
}

/** If the queue has gone with its last consumer, waits until no shard knows it any more. */
export function whenAutoDeleted({ parts }: ModelContext, queue: QueueEntry, done: () => void): void {
  const vhost = queue.isAutoDelete && queue.storage !== '' ? parts.vhosts.findById(queue.vhostId) : null;
  if (vhost === null) {
    done();
    return;
  }
  parts.queues.describe(queue.storage, (state) => {
    if (state === 'no-queue') parts.topology.change(vhost, { kind: 'delete-queue', storage: queue.storage }, () => done());
    else done();
  });
}
