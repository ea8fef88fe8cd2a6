import type { Listening } from '../../../admin/ports.js';
import type { EventSource, EventsAsk, EventTopic, NodeEvent } from '../../../admin/questions/events.js';
import type { RefusalNote } from '../../../auth/audit/access-events.js';
import type { Clock } from '../../../base/clock.js';
import { BrokerError } from '../../../base/errors.js';
import { DEFAULT_TENANT } from '../../../base/tenant-names.js';
import { checkFilter } from '../../../broker/topics/names/topic-syntax.js';
import type { EventPart, EventWants, MessageTap } from '../../../broker/topics/observe/live-events.js';
import { EventChannel } from './event-channel.js';
import { messageData } from './message-data.js';

/*
  What happens on the node, for whoever listens. On the main thread.

    numbers, alarms, audit, refused clients --.
                                               +--> channel of each ---> listeners (admin/http/events.ts, operators/answers/watch-answers.ts)
    shards: clients, messages of a filter ----'        '--> its last events, for listeners that come back

  A channel is opened by its first listener and closed some time after the last one: what nobody wants is neither counted nor kept, and shards send nothing.

  In a cluster, the channels also get the events of the other nodes (peer-feeds.ts). Those nodes read from a second instance, which has only the
  events of this node, so that no event is passed on twice.
*/

/** So long a channel waits for listeners to come back. */
const WAIT_MS = 30_000;
const SECOND_MS = 1000;
const FILTERS_MAX = 16;
/** Taps for other nodes are numbered from here, apart from those of this node's listeners. */
const TAPS_OF_OTHERS_FROM = 2 ** 30;

export interface EventsHost {
  readonly clock: Clock;
  /** Totals and rates as they are now. */
  numbers(): object;
  /** To all shards: what they send from now on. */
  tellShards(wants: EventWants): void;
  /** The name that events get as their field `node`; null outside a cluster. */
  nodeName?(): string | null;
}

export class Events {
  readonly #host: EventsHost;
  /** By topic, and those of messages by the number of their tap. */
  readonly #channels: Map<EventTopic | number, EventChannel> = new Map();
  /** Begins each id: those of another process mean nothing here. */
  readonly #run: string;
  #number = 0;
  #tapLast = 0;
  #secondDueMs = 0;
  #forOthers: Events | null = null;

  constructor(host: EventsHost) {
    this.#host = host;
    this.#run = host.clock.nowMs().toString(36);
  }

  /** Who gives it back as `after` hears everything from now on. */
  get id(): string {
    return this.#idOf(this.#number);
  }

  /** What shards send now. */
  get wants(): EventWants {
    const taps = [...this.#channels.values()].flatMap(({ tap }) => (tap === null ? [] : [tap]));
    const others = this.#forOthers?.wants;
    return { clients: this.#channels.has('clients') || others?.clients === true, taps: [...taps, ...(others?.taps ?? [])] };
  }

  get channels(): readonly EventChannel[] {
    return [...this.#channels.values()];
  }

  /** Returns the instance that other nodes read this node's events from. */
  forOtherNodes(): Events {
    if (this.#forOthers === null) {
      this.#forOthers = new Events({ ...this.#host, tellShards: () => this.#host.tellShards(this.wants) });
      this.#forOthers.#tapLast = TAPS_OF_OTHERS_FROM;
    }
    return this.#forOthers;
  }

  /** Takes the events that another node has sent for a channel. */
  onOtherNode(channel: EventChannel, events: readonly Omit<NodeEvent, 'id'>[]): void {
    for (const { name, tenant, data } of events)
      if (name !== 'message' || channel.budget.take(data.length)) this.#append(channel, name, tenant, data);
  }

  /** From now on nothing is missed. @throws BrokerError RMQ-1033, RMQ-1036. */
  listen(ask: EventsAsk): Listening {
    const { clock } = this.#host;
    const topics = ask.topics.map((topic) => this.#channels.get(topic) ?? this.#open(topic, topic, null));
    const channels = ask.filter === '' ? topics : [...topics, this.#ofFilter(ask.tenant === '' ? DEFAULT_TENANT : ask.tenant, ask.filter)];
    const from = this.#number;
    let tell: (event: NodeEvent) => void = () => {};
    return {
      id: this.#idOf(from),
      begin: ({ isMeant, onEvent }) => {
        tell = (event) => {
          const isOfOther = ask.tenant !== '' && event.tenant !== null && event.tenant !== ask.tenant;
          if (!isOfOther && isMeant(event)) onEvent(event);
        };
        const { gaps, events } = this.#since(ask.after === '' ? this.#idOf(from) : ask.after, channels);
        for (const gap of gaps) onEvent(gap);
        for (const event of events) tell(event);
        for (const { listeners } of channels) listeners.add(tell);
      },
      close: () => {
        for (const channel of channels) {
          channel.listeners.delete(tell);
          channel.usedAtMs = clock.monotonicMs();
        }
      },
    };
  }

  /** @param alarm as lists of alarms have it. */
  onAlarm(alarm: object): void {
    this.#tell('alarms', 'alarm', null, () => alarm);
  }

  /** @param fields as the audit log has them. */
  onAudit(event: string, fields: object): void {
    const tenant = 'tenant' in fields && typeof fields.tenant === 'string' ? fields.tenant : null;
    this.#tell('audit', 'audit', tenant, () => ({ atMs: this.#host.clock.nowMs(), event, ...fields }));
  }

  /** Clients that were refused; alike ones are one, counted. */
  onRefusals(refusals: readonly RefusalNote[]): void {
    const atMs = this.#host.clock.nowMs();
    for (const { what, why, tenant, clientId, address, count } of refusals)
      this.#tell('clients', 'client', tenant, () => {
        return { what: 'refused', clientId, tenant, address, reason: `${what}: ${why}`, atMs, count };
      });
  }

  onShard({ clients, messages, skippedClients, skippedMessages }: EventPart): void {
    for (const client of clients) this.#tell('clients', 'client', client.tenant, () => client);
    for (const [tenant, count] of skippedClients) this.#tell('clients', 'skipped', tenant, () => ({ count, of: 'clients' }));
    this.#onMessages(messages, skippedMessages);
    if (this.#forOthers !== null) this.#forOthers.#onMessages(messages, skippedMessages);
  }

  #onMessages(messages: EventPart['messages'], skippedMessages: EventPart['skippedMessages']): void {
    for (const message of messages) {
      if (!message.taps.some((tap) => this.#channels.has(tap))) continue;
      const data = messageData(message);
      for (const tap of message.taps) {
        const channel = this.#channels.get(tap);
        if (channel?.budget.take(data.length) === true) this.#add(channel, 'message', channel.tap?.tenant ?? null, data);
      }
    }
    for (const [tap, count] of skippedMessages) this.#channels.get(tap)?.budget.skip(count);
  }

  /** Every 100 ms or so. */
  tick(): void {
    this.#forOthers?.tick();
    const nowMs = this.#host.clock.monotonicMs();
    for (const [key, { listeners, usedAtMs }] of this.#channels) if (listeners.size === 0 && nowMs - usedAtMs >= WAIT_MS) this.#close(key);
    if (nowMs < this.#secondDueMs) return;
    this.#secondDueMs = nowMs + SECOND_MS;
    this.#tell('numbers', 'numbers', null, () => this.#host.numbers());
    for (const channel of this.#channels.values()) {
      const count = channel.budget.renew();
      if (count > 0) this.#add(channel, 'skipped', channel.tap?.tenant ?? null, JSON.stringify({ count, of: channel.source }));
    }
  }

  #ofFilter(tenant: string, filter: string): EventChannel {
    if (checkFilter(filter, Number.MAX_SAFE_INTEGER) !== 'ok')
      throw new BrokerError('RMQ-1036', '(filter: must be a valid topic filter and not a shared subscription)');
    const ofMessages = [...this.#channels.values()].filter(({ tap }) => tap !== null);
    const known = ofMessages.find(({ tap }) => tap?.tenant === tenant && tap.filter === filter);
    if (known !== undefined) return known;
    if (ofMessages.length >= FILTERS_MAX) {
      const unused = ofMessages.find(({ listeners }) => listeners.size === 0)?.tap ?? null;
      if (unused === null)
        throw new BrokerError('RMQ-1033', `(event streams already use ${FILTERS_MAX} filters)`, {
          cure: 'Close one of these event streams',
        });
      this.#close(unused.number);
    }
    this.#tapLast += 1;
    return this.#open(this.#tapLast, 'messages', { number: this.#tapLast, tenant, filter });
  }

  #open(key: EventTopic | number, source: EventSource, tap: MessageTap | null): EventChannel {
    const opened = new EventChannel(source, tap, this.#number, this.#host.clock.monotonicMs());
    this.#channels.set(key, opened);
    if (tap !== null || key === 'clients') this.#host.tellShards(this.wants);
    return opened;
  }

  #close(key: EventTopic | number): void {
    this.#channels.delete(key);
    this.#number += 1; // Who comes back from before that may have missed something.
    if (typeof key === 'number' || key === 'clients') this.#host.tellShards(this.wants);
  }

  /** What there was behind an event, in order, and which channels do not know all of it. */
  #since(after: string, channels: readonly EventChannel[]): { readonly gaps: readonly NodeEvent[]; readonly events: readonly NodeEvent[] } {
    const [run, text] = after.split('-');
    const isOurs = run === this.#run && /^\d{1,15}$/.test(text);
    const number = isOurs ? Number(text) : 0;
    const gaps = channels
      .filter((channel) => channel.source !== 'numbers' && !(isOurs && channel.knowsSince(number)))
      .map(({ source }): NodeEvent => {
        return { id: this.#idOf(number), name: 'skipped', tenant: null, data: JSON.stringify({ count: null, of: source }) };
      });
    const events = channels.flatMap((channel) => channel.since(number)).sort((left, right) => left.number - right.number);
    return { gaps, events };
  }

  #tell(topic: EventTopic, name: NodeEvent['name'], tenant: string | null, dataOf: () => object): void {
    const channel = this.#channels.get(topic);
    if (channel !== undefined) this.#add(channel, name, tenant, JSON.stringify(dataOf()));
    if (this.#forOthers !== null && topic !== 'numbers') this.#forOthers.#tell(topic, name, tenant, dataOf);
  }

  /** Adds an event of this node. `data` is a JSON object with at least one field; a field `node` of its own comes later and wins. */
  #add(channel: EventChannel, name: NodeEvent['name'], tenant: string | null, data: string): void {
    const node = this.#host.nodeName?.() ?? null;
    this.#append(channel, name, tenant, node === null ? data : `{"node":${JSON.stringify(node)},${data.slice(1)}`);
  }

  #append(channel: EventChannel, name: NodeEvent['name'], tenant: string | null, data: string): void {
    this.#number += 1;
    channel.add({ number: this.#number, id: this.#idOf(this.#number), name, tenant, data });
  }

  #idOf(number: number): string {
    return `${this.#run}-${number}`;
  }
}
