import type { Clock } from '../../../base/clock.js';
import type { NodeId } from '../../../raft/messages.js';
import type { PlanNode } from '../../cluster/formation/ports.js';
import { callNode, otherNodes } from '../../cluster/member/node-calls.js';
import type { ClusterView } from '../../cluster/member/ports.js';
import type { EventChannel } from './event-channel.js';
import type { Events } from './events.js';
import type { Traces } from './traces.js';
import { type ChannelRequest, WATCH_REPLY, type WatchRequest } from './watch-wire.js';

const PULL_EVERY_MS = 250;

interface Feed {
  /** The request in flight. There is at most one, because each goes on where the one before ended. */
  pulling: Promise<void> | null;
  /** The node has traces of this one, and must be told when the last has ended. */
  hasTraces: boolean;
  readonly cursors: WeakMap<EventChannel, string>;
  /** The traces whose files already say that the node does not answer. */
  readonly warned: Set<string>;
}

/**
 * Collects the packets for this node's traces, and the events for its listeners, from the other nodes (peer-watchers.ts).
 * It sends nothing while this node has neither.
 */
export class PeerFeeds {
  readonly #cluster: ClusterView;
  readonly #clock: Clock;
  readonly #traces: Traces;
  readonly #events: Events;
  readonly #feeds = new Map<NodeId, Feed>();
  #dueMs = 0;

  constructor(cluster: ClusterView, clock: Clock, traces: Traces, events: Events) {
    this.#cluster = cluster;
    this.#clock = clock;
    this.#traces = traces;
    this.#events = events;
  }

  tick(): void {
    const nowMs = this.#clock.monotonicMs();
    if (nowMs < this.#dueMs) return;
    this.#dueMs = nowMs + PULL_EVERY_MS;
    for (const [node, feed] of this.#feedsOfPlan()) if (feed.pulling === null) this.#begin(node, feed, false);
  }

  /** Resolves when the shards of the linked nodes know what is wanted, and the packets that they had noted have arrived. */
  async pullNow(): Promise<void> {
    const pulls = this.#feedsOfPlan().map(async ([node, feed]) => {
      // A request in flight was made before the change. Callers that wait for the same one share the next.
      await feed.pulling;
      if (feed.pulling === null) this.#begin(node, feed, true);
      await feed.pulling;
    });
    await Promise.all(pulls);
  }

  #feedsOfPlan(): (readonly [PlanNode, Feed])[] {
    const { plan } = this.#cluster;
    const nodes = plan === null ? [] : otherNodes(plan);
    for (const known of this.#feeds.keys()) if (!nodes.some(({ id }) => id === known)) this.#feeds.delete(known);
    return nodes.map((node) => {
      const feed = this.#feeds.get(node.id) ?? { pulling: null, hasTraces: false, cursors: new WeakMap(), warned: new Set() };
      this.#feeds.set(node.id, feed);
      return [node, feed];
    });
  }

  #begin(node: PlanNode, feed: Feed, waitsForShards: boolean): void {
    const { specs } = this.#traces;
    const channels = this.#events.channels.flatMap((channel) => requestFor(channel, feed));
    if (specs.length === 0 && channels.length === 0 && !feed.hasTraces) return;
    feed.hasTraces = specs.length > 0;
    const watch: WatchRequest = { from: this.#cluster.plan?.self ?? 0, traces: specs, channels: channels.map(([, request]) => request) };
    feed.pulling = callNode(this.#cluster, node.id, { kind: 'watch', watch, waitsForShards }).then((reply) => {
      feed.pulling = null;
      const { data } = WATCH_REPLY.safeParse(reply);
      if (data === undefined || data.body.channels.length !== channels.length) {
        this.#noteSilence(node, feed);
        return;
      }
      feed.warned.clear();
      this.#traces.take(data.body.traces, this.#clock.nowMs());
      for (const [at, [channel]] of channels.entries()) {
        const { after, events } = data.body.channels[at];
        feed.cursors.set(channel, after);
        this.#events.onOtherNode(channel, events);
      }
    });
  }

  #noteSilence(node: PlanNode, { warned }: Feed): void {
    const nowMs = this.#clock.nowMs();
    const names = this.#traces.specs.map(({ name }) => name);
    const text = `# ${new Date(nowMs).toISOString()} node ${node.name} does not answer; its packets may be missing\n`;
    this.#traces.take(
      names.filter((name) => !warned.has(name)).map((name) => ({ name, text, lost: 0 })),
      nowMs,
    );
    warned.clear();
    for (const name of names) warned.add(name);
  }
}

/** Returns nothing for `numbers`, which describe one node. */
function requestFor(channel: EventChannel, { cursors }: Feed): (readonly [EventChannel, ChannelRequest])[] {
  const { source, tap } = channel;
  if (source === 'numbers') return [];
  return [[channel, { source, tenant: tap?.tenant ?? '', filter: tap?.filter ?? '', after: cursors.get(channel) ?? '' }]];
}
