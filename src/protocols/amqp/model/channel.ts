import type { ConsumerOptions, QueueMessage, Settlement } from '../../../broker/queues/ports.js';
import { AMQP_DROP } from '../../../telemetry/metrics/drops.js';
import { COUNT } from '../../../telemetry/metrics/slots.js';
import type { Access } from '../access/ports.js';
import { noteWith } from '../message/annotations.js';
import type { Message } from '../message/ports.js';
import { copyOfMessage, priorityIn, toQueueMessage } from '../message/record.js';
import { Refusal } from '../message/refusal.js';
import { countInAll } from '../topology/exchange-meter.js';
import type { QueueEntry } from '../topology/ports.js';
import { type FieldTable, fieldOf, integerOf } from '../wire/fields.js';
import type { ModelContext } from './context.js';
import { REPLY_QUEUE } from './direct-replies.js';
import { cleanName, type Names } from './names.js';
import type {
  Channel,
  ChannelReport,
  Delivery,
  Done,
  Prepared,
  Receipts,
  SubscribeOptions,
  Subscription,
  SubscriptionEvents,
} from './ports.js';
import type { Window } from './publisher.js';
import { ReplySource } from './reply-source.js';
import { crosses, Routes, typeNameOf } from './routes.js';
import { allOf, NO_MESSAGE, QueueSource, type Source, StreamSource } from './subscriptions.js';

/** The limit of the consumers of one channel, together with its unacknowledged results of `basic.get`. */
const SOURCES_MAX = 2 ** 17;

const QUORUM_CONSUMER_TIMEOUT_MS = 30 * 60_000;
/** The name that access rules and operators use for the exchange without a name. */
const DEFAULT_EXCHANGE = 'amq.default';

type Got = { readonly delivery: Delivery; readonly ready: number } | null;

/** What a channel needs of its client. */
export interface ChannelHost {
  readonly names: Names;
  readonly window: Window;
  /** The client speaks AMQP 0-9-1, where a consumer of a stream needs a prefetch count and acknowledgements. */
  readonly isClassic: boolean;
  readonly isPaused: boolean;
}

export class ModelChannel implements Channel {
  readonly report: () => ChannelReport;
  readonly sources: Set<Source> = new Set();
  isClosed = false;
  readonly #context: ModelContext;
  readonly #host: ChannelHost;
  readonly #routes: Routes;
  #replies: Source | null = null;
  /** The wire's receipts, behind a check that the channel is still open. */
  #receipts: (Receipts & { readonly inner: Receipts }) | null = null;

  constructor(context: ModelContext, host: ChannelHost, report: () => ChannelReport) {
    this.#context = context;
    this.#host = host;
    this.#routes = new Routes(context, host.names);
    this.report = report;
  }

  get access(): Access {
    return this.#host.names.access;
  }

  get subscriptions(): ReadonlySet<Source> {
    return new Set([...this.sources].filter(({ isStopped }) => !isStopped));
  }

  get unacknowledged(): number {
    return [...this.sources].reduce((sum, { held }) => sum + held, 0);
  }

  prepare(message: Message): Prepared | Refusal {
    if (this.#replies?.isClosed) this.#routes.replyAddress = null;
    const prepared = this.#routes.prepare(message);
    if (prepared instanceof Refusal) this.#countRefusal(message, prepared);
    return prepared;
  }

  publish(prepared: Prepared, given: Receipts | null, sequence: number, onUnrouted?: () => void): void {
    const { message, routing, isRouted, isInDoubt, priority, ttlMs } = prepared;
    const context = this.#context;
    const { publisher } = context;
    const { access } = this.#host.names;
    const receipts = given === null ? null : this.#guarded(given);
    const bytes = message.body.length + message.properties.length;
    access.meter(1, bytes);
    access.activity?.wroteExchange(message.exchange || DEFAULT_EXCHANGE, bytes, context.parts.nowMs());
    context.parts.counts[COUNT.amqpMessagesReceived] += 1;
    if (access.isStorageFull && (routing.delayedBy.length > 0 || routing.queues.some(({ storage }) => storage !== ''))) {
      context.parts.counts[AMQP_DROP.storageFull] += 1;
      publisher.report(receipts, sequence, 'refused', null);
      return;
    }
    countInAll(routing.meters, 'incoming', context.parts.nowMs());
    if (!isRouted) countInAll(routing.meters, 'unroutable', context.parts.nowMs());
    const isCrossing = crosses(routing);
    let destinations = (isCrossing ? 1 : 0) + (isInDoubt ? 1 : 0);
    for (const { type } of routing.queues) if (type !== 'stream') destinations += 1;
    if (!isRouted) {
      this.#countUnroutable();
      publisher.report(receipts, sequence, 'released', null);
    }
    if (destinations === 0) return;
    const isForOneQueue = destinations === 1 && !isCrossing && routing.queues[0].storage !== '';
    if (isForOneQueue && publisher.maybeAddToRun(routing.queues[0], prepared, this.#host.window, receipts, sequence)) return;

    const pending = publisher.begin(this.#host.window, isRouted ? receipts : null, sequence, bytes, destinations);
    if (isInDoubt)
      context.parts.crossing.findHeard(access.vhost, message, (isHeard) => {
        if (!isHeard) {
          countInAll(routing.meters, 'unroutable', context.parts.nowMs());
          pending.outcome = 'released';
          this.#countUnroutable();
          onUnrouted?.();
        }
        publisher.finish(pending, 'accepted', null);
        context.flushLater();
      });
    let copy: QueueMessage | null = null;
    for (const queue of routing.queues) {
      if (queue.type === 'stream') continue;
      if (queue.storage === '') {
        context.replies.send(queue.vhostId, queue.name, message, () => {
          publisher.finish(pending, 'accepted', null);
          context.flush();
        });
        continue;
      }
      const level = priorityIn(queue, priority);
      if (copy?.priority !== level) copy = toQueueMessage(message, level, ttlMs, routing.queues.length > 1);
      publisher.add(queue, copy, pending);
    }
    if (isCrossing)
      context.parts.crossing.publish(access, routing, message, (outcome) => {
        publisher.finish(pending, outcome, null);
        context.flushLater();
      });
  }

  countReturn(): void {
    this.#context.parts.traffic.count(this.access.vhost.id, 'returned');
  }

  subscribe(options: SubscribeOptions, events: SubscriptionEvents, done: Done<Subscription>): void {
    const answer = this.#context.answering(this, done);
    this.#context.inOrder(() => {
      if (this.isClosed) return;
      if (options.queue === REPLY_QUEUE) return answer(this.#subscribeToReplies(options, events));
      const queue = this.#readable(options.queue);
      if (queue instanceof Refusal) return answer(queue);
      if (queue.type === 'stream') return this.#subscribeToStream(queue, options, events, answer);
      const consumer = this.#consumerOptions(queue, options);
      if (consumer instanceof Refusal) return answer(consumer);
      const source = new QueueSource(this.#context, this, queue, options, events);
      source.start(consumer, (refused) => {
        if (refused === null) answer(source);
        else if (refused === 'unavailable') answer(this.#host.names.unavailable(queue.name));
        else answer(refused === 'in-use' ? this.#inExclusiveUse(queue) : this.#host.names.missing('queue', queue.name));
      });
      source.pause(this.#host.isPaused);
    });
  }

  get(name: string, acceptsAtOnce: boolean, done: Done<Got>): void {
    const { names } = this.#host;
    const answer = this.#context.answering(this, done);
    this.#context.inOrder(() => {
      const queue = this.#readable(name);
      if (queue instanceof Refusal) return answer(queue);
      const text = names.text('queue', queue.name);
      if (queue.type === 'stream') return answer(new Refusal('NOT_IMPLEMENTED', `basic.get not supported by stream queues ${text}`));
      if (queue.type === 'quorum' && queue.settings.hasSingleActiveConsumer) {
        const why = 'basic.get operations are not supported by quorum queues with single active consumer';
        return answer(new Refusal('RESOURCE_LOCKED', `cannot obtain access to locked ${text}. ${why}`));
      }
      // This answer waits for the earlier publishes, so the message is chosen among all of them.
      this.#context.parts.queues.describe(
        queue.storage,
        (state) => {
          if (state === 'no-queue') answer(names.missing('queue', queue.name));
          else if (state === 'unavailable') answer(names.unavailable(queue.name));
          else if (state.ready === 0) answer(null);
          else if (!this.isClosed) this.#pull(queue, acceptsAtOnce, answer);
        },
        true,
      );
    });
  }

  settle(deliveries: readonly Delivery[], settlement: Settlement, done?: (isDurable: boolean) => void): void {
    if (settlement.kind === 'accept') this.#context.parts.traffic.totals.acknowledged += deliveries.length;
    const runs: Delivery[][] = [];
    for (const delivery of deliveries) {
      const run = runs.at(-1);
      if (run?.[0].source === delivery.source) run.push(delivery);
      else runs.push([delivery]);
    }
    const each = allOf(runs.length, done && this.#context.answering(this, done));
    for (const run of runs) (run[0].source as Source).settle(run, settlement, each);
  }

  settleWithHeaders(delivery: Delivery, settlement: Exclude<Settlement, { kind: 'accept' }>, headers: FieldTable): void {
    const note = noteWith(delivery.note, headers);
    this.settle([delivery], note === undefined ? settlement : { ...settlement, note });
  }

  #countRefusal({ exchange }: Message, { reply }: Refusal): void {
    const { parts } = this.#context;
    if (reply === 'NOT_FOUND') parts.counts[AMQP_DROP.unroutable] += 1;
    if (reply !== 'ACCESS_REFUSED') return;
    parts.counts[AMQP_DROP.publisherDenied] += 1;
    this.access.activity?.refusedExchange(exchange || DEFAULT_EXCHANGE, parts.nowMs());
  }

  #countUnroutable(): void {
    const { traffic, counts } = this.#context.parts;
    traffic.count(this.access.vhost.id, 'unroutable');
    counts[AMQP_DROP.unroutable] += 1;
  }

  #pull(queue: QueueEntry, acceptsAtOnce: boolean, answer: Done<Got>): void {
    let delivery: Delivery | null = null;
    const options = { queue: queue.name, name: '', prefetch: 0, isExclusive: false, acceptsAtOnce, arguments: [] };
    const source = new QueueSource(this.#context, this, queue, options, {
      onDeliveries: ([first]) => {
        delivery = { ...first, message: copyOfMessage(first.message) };
      },
      onEnded: () => {},
    });
    source.start({ priority: 0, mode: 'pull', acceptsAtOnce, holdMsMax: holdMsMaxOf(queue) }, (refused) => {
      if (refused === 'unavailable') answer(this.#host.names.unavailable(queue.name));
      else if (refused !== null) answer(this.#host.names.missing('queue', queue.name));
    });
    source.grant(1);
    source.drain(() => {
      if (!source.hasStarted) return;
      source.finishPulling();
      if (delivery === null) return answer(null);
      const got = delivery;
      this.#context.parts.queues.describe(queue.storage, (state) => {
        answer({ delivery: got, ready: typeof state === 'string' ? 0 : state.ready });
        got.message = NO_MESSAGE;
      });
    });
  }

  #readable(name: string): QueueEntry | Refusal {
    if (this.sources.size < SOURCES_MAX) return this.#host.names.use('read', cleanName(name));
    return new Refusal('NOT_ALLOWED', `reached maximum (${SOURCES_MAX}) of consumers and unacknowledged gets per channel`);
  }

  #consumerOptions(queue: QueueEntry, { isExclusive, acceptsAtOnce, arguments: table }: SubscribeOptions): ConsumerOptions | Refusal {
    for (const name of ['x-priority', 'x-consumer-timeout']) {
      const field = fieldOf(table, name);
      if (field === undefined || integerOf(field) !== undefined) continue;
      const text = this.#host.names.text('queue', queue.name);
      return new Refusal('PRECONDITION_FAILED', `invalid arg '${name}' for ${text}: "expected integer, got ${typeNameOf(field)}"`);
    }
    const { hasSingleActiveConsumer } = queue.settings;
    if (isExclusive && hasSingleActiveConsumer) return this.#inExclusiveUse(queue);
    const timeoutMs = queue.type === 'quorum' ? (integerOf(fieldOf(table, 'x-consumer-timeout')) ?? 0) : 0;
    return {
      // A classic queue chooses its single active consumer by the order of arrival alone.
      priority: hasSingleActiveConsumer && queue.type === 'classic' ? 0 : (integerOf(fieldOf(table, 'x-priority')) ?? 0),
      mode: isExclusive ? 'exclusive' : 'shared',
      acceptsAtOnce,
      holdMsMax: timeoutMs > 0 ? timeoutMs : holdMsMaxOf(queue),
    };
  }

  #inExclusiveUse({ name }: QueueEntry): Refusal {
    return new Refusal('ACCESS_REFUSED', `${this.#host.names.text('queue', name)} in exclusive use`);
  }

  #subscribeToReplies(options: SubscribeOptions, events: SubscriptionEvents): Subscription | Refusal {
    if (this.#replies?.isClosed === false) return new Refusal('PRECONDITION_FAILED', 'reply consumer already set');
    if (!options.acceptsAtOnce) return new Refusal('PRECONDITION_FAILED', 'reply consumer cannot acknowledge');
    this.#replies = new ReplySource(this.#context, this, this.#host.names.access.vhost.id, options, events, this.#host.isClassic);
    this.#routes.replyAddress = this.#replies.queue.name;
    return this.#replies;
  }

  #subscribeToStream(queue: QueueEntry, options: SubscribeOptions, events: SubscriptionEvents, answer: Done<Subscription>): void {
    const { names, isClassic } = this.#host;
    const text = names.text('queue', queue.name);
    if (isClassic && options.prefetch === 0)
      answer(new Refusal('PRECONDITION_FAILED', `consumer prefetch count is not set for stream ${text}`));
    else if (isClassic && options.acceptsAtOnce)
      answer(new Refusal('NOT_IMPLEMENTED', `automatic acknowledgement not supported by stream ${text}`));
    else {
      const source = new StreamSource(this.#context, this, queue, options, events);
      this.#context.parts.crossing.readStream(names.access, queue, options, source, (reader) => {
        if (!(reader instanceof Refusal)) source.begin(reader);
        source.pause(this.#host.isPaused);
        if (reader instanceof Refusal || source.isClosed) source.close(false);
        answer(reader instanceof Refusal ? reader : source);
      });
    }
  }

  #guarded(inner: Receipts): Receipts {
    if (this.#receipts?.inner !== inner)
      this.#receipts = {
        inner,
        onOutcome: (sequence, outcome, queue) => {
          if (!this.isClosed) inner.onOutcome(sequence, outcome, queue);
        },
        onOutcomesEnd: () => {
          if (!this.isClosed) inner.onOutcomesEnd();
        },
      };
    return this.#receipts;
  }
}

function holdMsMaxOf({ type, settings }: QueueEntry): number | null {
  return settings.consumerTimeoutMs ?? (type === 'quorum' ? QUORUM_CONSUMER_TIMEOUT_MS : null);
}
