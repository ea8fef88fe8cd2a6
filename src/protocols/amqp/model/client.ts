import type { Access } from '../access/ports.js';
import { Refusal } from '../message/refusal.js';
import type { BindingSpec, Change, ExchangeSpec, OwnerId, QueueEntry, QueueSpec, VhostView } from '../topology/ports.js';
import { fieldOf, textOf } from '../wire/fields.js';
import { type ChannelHost, ModelChannel } from './channel.js';
import type { ModelContext } from './context.js';
import { isReplyAddress, REPLY_QUEUE, replyQueue } from './direct-replies.js';
import { cleanName, defaultExchangeRefusal, Names } from './names.js';
import type { Channel, ChannelReport, Client, ClientEvents, ClientReport, Done, QueueFacts } from './ports.js';
import { Window } from './publisher.js';
import { QueueRequests } from './queue-requests.js';
import { allOf, whenAutoDeleted } from './subscriptions.js';

export class ModelClient implements Client, ChannelHost {
  readonly access: Access;
  /** Null for an operator. */
  readonly report: ClientReport | null;
  readonly owner: OwnerId | null;
  readonly channels: Set<ModelChannel> = new Set();
  readonly names: Names;
  readonly window: Window;
  readonly isClassic: boolean;
  isPaused = false;
  isClosed = false;
  readonly #context: ModelContext;
  readonly #queues: QueueRequests;
  readonly #onClosed: (client: ModelClient) => void;
  #checkedVersion: number;

  constructor(
    context: ModelContext,
    access: Access,
    events: ClientEvents,
    report: ClientReport | null,
    onClosed: (client: ModelClient) => void,
  ) {
    this.access = access;
    this.report = report;
    this.owner = report === null ? null : context.parts.topology.newOwner();
    this.names = new Names(context, access, this.owner);
    this.window = new Window({ onBackPressure: (isFull) => this.isClosed || events.onBackPressure(isFull) });
    this.isClassic = report?.protocol === 'AMQP 0-9-1';
    this.#context = context;
    this.#queues = new QueueRequests(context, this.names);
    this.#onClosed = onClosed;
    this.#checkedVersion = access.version;
  }

  declareExchange(given: ExchangeSpec, done: Done<boolean>): void {
    const exchange = { ...given, name: cleanName(given.name) };
    this.#request(done, (answer) => {
      const refusal = this.#checkConfigure(exchange.name) ?? this.#checkAlternate(exchange);
      if (refusal !== null) answer(refusal);
      else this.#change({ kind: 'declare-exchange', exchange }, answer);
    });
  }

  inspectExchange(given: string, done: Done<null>): void {
    const name = cleanName(given);
    this.#request(done, (answer) => {
      const refusal = name === '' ? defaultExchangeRefusal() : this.access.check('any', 'exchange', name);
      answer(refusal ?? (this.#view.exchange(name) === undefined ? this.names.missing('exchange', name) : null));
    });
  }

  deleteExchange(given: string, ifUnused: boolean, done: Done<null>): void {
    const name = cleanName(given);
    this.#request(done, (answer) => this.#changeUnless(this.#checkConfigure(name), { kind: 'delete-exchange', name, ifUnused }, answer));
  }

  declareQueue(queue: QueueSpec, done: Done<QueueFacts>): void {
    this.#request(done, (answer) => this.#queues.declare({ ...queue, name: cleanName(queue.name) }, answer));
  }

  inspectQueue(name: string, done: Done<QueueFacts>, ignoresLock = false): void {
    this.#request(done, (answer) => this.#queues.inspect(cleanName(name), answer, ignoresLock));
  }

  deleteQueue(name: string, ifUnused: boolean, ifEmpty: boolean, done: Done<number>): void {
    this.#request(done, (answer) => this.#queues.delete(cleanName(name), ifUnused, ifEmpty, answer));
  }

  purgeQueue(name: string, done: Done<number>): void {
    this.#request(done, (answer) => this.#queues.purge(cleanName(name), answer));
  }

  bind(binding: BindingSpec, done: Done<null>): void {
    this.#changeBinding('bind', binding, done);
  }

  unbind(binding: BindingSpec, done: Done<null>): void {
    this.#changeBinding('unbind', binding, done);
  }

  checkExchange(name: string): Refusal | null {
    return this.names.checkExchange(name);
  }

  findQueue(name: string): QueueEntry | undefined {
    return isReplyAddress(name) ? replyQueue(this.access.vhost.id, name) : this.names.find(name);
  }

  bindingsFrom(exchange: string): Iterable<BindingSpec> {
    return this.#view.bindingsFrom(exchange);
  }

  pauseDeliveries(isPaused: boolean): void {
    this.isPaused = isPaused;
    for (const { sources } of this.channels) for (const source of sources) source.pause(isPaused);
  }

  openChannel(report: () => ChannelReport): Channel {
    const channel = new ModelChannel(this.#context, this, report);
    this.channels.add(channel);
    return channel;
  }

  closeChannels(given: readonly Channel[], isFailure: boolean, done?: () => void): void {
    this.#closeChannels(given as readonly ModelChannel[], isFailure, done && this.#context.answering<void>(this, done));
  }

  close(isFailure: boolean, done: () => void = () => {}): void {
    if (this.isClosed) return;
    this.isClosed = true;
    this.#onClosed(this);
    const { owner } = this;
    this.#closeChannels([...this.channels], isFailure, () => {
      if (owner === null || !this.#queues.mayOwnQueues) done();
      else this.#context.inOrder(() => this.#change({ kind: 'release-owner', owner }, () => done()));
    });
  }

  /** Ends the subscriptions whose queues the client may no longer read. */
  followRights(): void {
    const { access } = this;
    if (access.version === this.#checkedVersion) return;
    this.#checkedVersion = access.version;
    const sources = [...this.channels].flatMap(({ subscriptions }) => [...subscriptions]);
    for (const source of sources)
      if (source.options.queue !== REPLY_QUEUE && access.check('read', 'queue', source.queue.name) !== null) source.end('forbidden');
  }

  get #view(): VhostView {
    return this.#context.parts.topology.view(this.access.vhost.id);
  }

  #closeChannels(channels: readonly ModelChannel[], isFailure: boolean, done?: () => void): void {
    for (const channel of channels) {
      channel.isClosed = true;
      this.channels.delete(channel);
    }
    this.#context.flush();
    const sources = channels.flatMap((channel) => [...channel.sources]);
    const abandoned = sources.filter(({ queue, isStopped }) => queue.isAutoDelete && !isStopped);
    const context = this.#context;
    const finish = (): void => {
      const each = allOf(abandoned.length, done);
      if (each !== undefined) context.inTurns(abandoned, ({ queue }) => whenAutoDeleted(context, queue, () => each(true)));
    };
    const close = (): void => context.inTurns(sources, (source) => source.close(isFailure), finish);
    context.inTurns(sources, (source) => source.stop(), close);
  }

  #request<Value>(done: Done<Value>, run: (answer: Done<Value>) => void): void {
    this.#context.inOrder(() => {
      if (!this.isClosed) run(this.#context.answering(this, done));
    });
  }

  #change(change: Change, done: Done<boolean>): void {
    this.#context.parts.topology.change(this.access.vhost, change, (result) =>
      done(result instanceof Refusal ? result : result === 'changed'),
    );
  }

  #changeUnless(refusal: Refusal | null, change: Change, done: Done<null>): void {
    if (refusal !== null) done(refusal);
    else this.#change(change, (result) => done(result instanceof Refusal ? result : null));
  }

  #changeBinding(kind: 'bind' | 'unbind', given: BindingSpec, done: Done<null>): void {
    const binding = { ...given, source: cleanName(given.source), destination: cleanName(given.destination) };
    this.#request(done, (answer) => {
      const change = (refusal: Refusal | null): void => this.#changeUnless(refusal, { kind, binding, owner: this.owner }, answer);
      const refusal = this.#checkBinding(binding);
      if (refusal === null && kind === 'bind') this.#context.parts.crossing.admitBinding(this.access, binding, change);
      else change(refusal);
    });
  }

  #checkConfigure(exchange: string): Refusal | null {
    return exchange === '' ? defaultExchangeRefusal() : this.access.check('configure', 'exchange', exchange);
  }

  /** An exchange with an alternate exchange moves messages, so declaring it needs the rights to read it and to write there. */
  #checkAlternate({ name, arguments: table }: ExchangeSpec): Refusal | null {
    const alternate = textOf(fieldOf(table, 'alternate-exchange'));
    if (alternate === undefined || this.#view.exchange(name) !== undefined) return null;
    return (
      this.access.check('read', 'exchange', name) ?? this.access.check('write', 'exchange', alternate === '' ? 'amq.default' : alternate)
    );
  }

  #checkBinding({ source, destinationKind, destination, routingKey }: BindingSpec): Refusal | null {
    const { access } = this;
    if (source === '' || (destinationKind === 'exchange' && destination === '')) return defaultExchangeRefusal();
    if (destinationKind === 'queue' && destination.startsWith(REPLY_QUEUE))
      return new Refusal('ACCESS_REFUSED', 'operation not permitted on this queue');
    const denied = access.check('write', destinationKind, destination) ?? access.check('read', 'exchange', source);
    return denied ?? (this.#view.exchange(source)?.type === 'topic' ? access.checkTopic('read', source, routingKey) : null);
  }
}
