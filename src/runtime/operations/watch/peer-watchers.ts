import type { NodeEvent } from '../../../admin/questions/events.js';
import type { Clock } from '../../../base/clock.js';
import { BrokerError } from '../../../base/errors.js';
import { checkFilter } from '../../../broker/topics/names/topic-syntax.js';
import type { TracePart, TraceSpec } from '../../../protocols/mqtt/trace/trace.js';
import type { NodeId } from '../../../raft/messages.js';
import type { ClusterView } from '../../cluster/member/ports.js';
import type { Events } from './events.js';
import type { ChannelReply, ChannelRequest, WatchReply, WatchRequest } from './watch-wire.js';

/** The traces of a node that has not asked for this long are dropped, so that they end even if it dies. */
const LEASE_MS = 10_000;
/** Characters of traced packets that wait for one node. Further packets are counted as lost. */
const WAITING_LENGTH_MAX = 1024 * 1024;

interface Watcher {
  specs: readonly TraceSpec[];
  askedAtMs: number;
  /** Packets that have not been fetched, by the name that the trace has on its own node. */
  readonly waiting: Map<string, { text: string; lost: number }>;
  waitingLength: number;
}

/** Keeps the traced packets and live events of this node until the nodes that want them fetch them (peer-feeds.ts). */
export class PeerWatchers {
  readonly #cluster: ClusterView;
  readonly #clock: Clock;
  readonly #events: Events;
  readonly #onSpecs: () => void;
  readonly #watchers = new Map<NodeId, Watcher>();

  /** @param events has only the events of this node. @param onSpecs is called when `specs` has changed. */
  constructor(cluster: ClusterView, clock: Clock, events: Events, onSpecs: () => void) {
    this.#cluster = cluster;
    this.#clock = clock;
    this.#events = events;
    this.#onSpecs = onSpecs;
  }

  /** The traces of other nodes. Their names begin with the node's number and a slash, which the name of no local trace has. */
  get specs(): readonly TraceSpec[] {
    return [...this.#watchers].flatMap(([node, { specs }]) => specs.map((spec) => ({ ...spec, name: `${node}/${spec.name}` })));
  }

  /** @param shardsDone if given, it is awaited after the shards were told what is wanted. @throws BrokerError RMQ-1036. */
  async serve({ from, traces, channels }: WatchRequest, shardsDone: (() => Promise<unknown>) | null): Promise<WatchReply> {
    if (this.#cluster.plan?.nodes.some(({ id }) => id === from) !== true)
      throw new BrokerError('RMQ-1036', `(node ${from} is not a member of the cluster)`);
    if (traces.some(({ kind, value }) => kind === 'topic' && checkFilter(value, Number.MAX_SAFE_INTEGER) !== 'ok'))
      throw new BrokerError('RMQ-1036', '(a trace has an invalid topic filter)');
    const watcher = this.#renew(from, traces);
    const replies = channels.map((channel) => this.#read(channel));
    await shardsDone?.();
    const parts = [...watcher.waiting].map(([name, part]) => ({ name, ...part }));
    watcher.waiting.clear();
    watcher.waitingLength = 0;
    return { traces: parts, channels: replies };
  }

  /** Takes what a shard has noted, and ignores the traces of this node. */
  onTraced(parts: readonly TracePart[]): void {
    for (const { name: fullName, text, lost } of parts) {
      const slash = fullName.indexOf('/');
      const watcher = slash < 0 ? undefined : this.#watchers.get(Number(fullName.slice(0, slash)));
      if (watcher === undefined) continue;
      const name = fullName.slice(slash + 1);
      const part = watcher.waiting.get(name) ?? { text: '', lost: 0 };
      watcher.waiting.set(name, part);
      part.lost += lost;
      if (watcher.waitingLength + text.length > WAITING_LENGTH_MAX) part.lost += text.split('\n').length - 1;
      else {
        part.text += text;
        watcher.waitingLength += text.length;
      }
    }
  }

  tick(): void {
    for (const [node, { askedAtMs, specs }] of this.#watchers) {
      if (this.#clock.monotonicMs() - askedAtMs < LEASE_MS) continue;
      this.#watchers.delete(node);
      if (specs.length > 0) this.#onSpecs();
    }
  }

  #renew(node: NodeId, specs: readonly TraceSpec[]): Watcher {
    const watcher: Watcher = this.#watchers.get(node) ?? { specs: [], askedAtMs: 0, waiting: new Map(), waitingLength: 0 };
    this.#watchers.set(node, watcher);
    watcher.askedAtMs = this.#clock.monotonicMs();
    if (JSON.stringify(specs) !== JSON.stringify(watcher.specs)) {
      watcher.specs = specs;
      this.#onSpecs();
    }
    return watcher;
  }

  #read({ source, tenant, filter, after }: ChannelRequest): ChannelReply {
    const events: Omit<NodeEvent, 'id'>[] = [];
    try {
      const listening = this.#events.listen(
        source === 'messages' ? { topics: [], filter, tenant, after } : { topics: [source], filter: '', tenant: '', after },
      );
      listening.begin({ isMeant: () => true, onEvent: ({ id: _, ...event }) => events.push(event) });
      listening.close();
    } catch (error) {
      if (!(error instanceof BrokerError)) throw error;
      // This node has too many filters in use. The listeners hear once that events are missing.
      if (after === '') events.push({ name: 'skipped', tenant: null, data: JSON.stringify({ count: null, of: source }) });
    }
    return { after: this.#events.id, events };
  }
}
