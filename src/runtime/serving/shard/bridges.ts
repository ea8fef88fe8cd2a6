import type { Identity } from '../../../auth/ports.js';
import { assert } from '../../../base/assert.js';
import { hashOfText } from '../../../base/fnv.js';
import { SystemRandom } from '../../../base/random.js';
import { threadOfFront } from '../../../base/shard-numbers.js';
import { homeOf } from '../../../broker/core/leadership/ports.js';
import { Bridge, type BridgeReport } from '../../../connectors/mqtt/bridge.js';
import type { TopicRule } from '../../../connectors/mqtt/topic-rules.js';
import { bridgeOwnersOf, profileOf } from '../../../metadata/cluster-records.js';
import { isPausedByRestore } from '../../../metadata/restore-pause.js';
import type { BridgeSettings, BridgeTopicSettings } from '../../../settings/bridge-schema.js';
import type { Settings } from '../../../settings/schema.js';
import type { ThreadCatalogue } from '../../core/threads/thread-catalogue.js';
import { LocalCarrier, openSocket } from './bridge-carriers.js';
import { bridgeHostOf } from './bridge-host.js';
import type { ShardHandOver } from './orders.js';
import type { ShardParts } from './parts.js';

/** Tags of bridges' connections begin here: behind those of any listener. */
const TAG_FIRST = 0x8000;

/** So many characters of the cluster's id are in the default client identifier of a bridge. */
const CLUSTER_ID_LENGTH = 8;

/**
 * The bridges of this shard: each is on the shard that its name hashes to, which its successor does too. In a cluster it runs on one node
 * only, and moves with the lead of a lane. Its sessions on both brokers keep what waits meanwhile.
 */
export class ShardBridges {
  readonly #parts: ShardParts;
  readonly #handOver: ShardHandOver;
  readonly #catalogue: ThreadCatalogue;
  /** Bridges that run, by name. */
  readonly #bridges: Map<string, Bridge> = new Map();
  /** Tags, by name, also of bridges that were stopped. */
  readonly #tags: Map<string, number> = new Map();
  /** Messages that had crossed when somebody last asked for reports. */
  #crossedBefore = 0;

  constructor(parts: ShardParts, handOver: ShardHandOver, catalogue: ThreadCatalogue) {
    this.#catalogue = catalogue;
    this.#parts = parts;
    this.#handOver = handOver;
    for (const bridge of handOver.settings.mqtt.bridges) if (this.isHere(bridge.name)) this.start(bridge);
  }

  /** Others are in force: those that are as they were go on. */
  onSettings(before: Settings, after: Settings): void {
    const textOf = ({ mqtt }: Settings, wanted: string): string => JSON.stringify(mqtt.bridges.find(({ name }) => name === wanted)) ?? '';
    for (const name of [...this.#bridges.keys()]) if (textOf(before, name) !== textOf(after, name)) this.stop(name);
    for (const bridge of after.mqtt.bridges) if (this.isHere(bridge.name) && !this.#bridges.has(bridge.name)) this.start(bridge);
  }

  isHere(name: string): boolean {
    const { directory, engine, cells } = this.#parts;
    const hash = hashOfText(name) >>> 0;
    if (directory === null) return hash % this.#handOver.peers.length === this.#handOver.shard;
    const { peers, journal, unavailable } = engine.context;
    if (unavailable !== null || hash % cells.shardCount !== threadOfFront(peers.self)) return false;
    const host = bridgeHostOf(directory, homeOf(journal, name), (node) => profileOf(this.#catalogue.reader, node)?.bridges?.includes(name));
    return host === null ? this.#bridges.has(name) : host === directory.plan.self;
  }

  /** It connects with the next tick. One of that name was stopped before. */
  start(settings: BridgeSettings): void {
    const { name, tenant } = settings;
    assert(!this.#bridges.has(name), 'a name is that of one bridge');
    const tag = this.#tags.get(name) ?? TAG_FIRST + this.#tags.size;
    this.#tags.set(name, tag);
    const internal = identityOf(settings);
    this.#parts.origins.listen(tag, () => ({ ...INTERNAL_ORIGIN, listener: `bridge ${name}`, tenant, internal }));
    this.#bridges.set(name, bridgeOf(this.#parts, this.#handOver, settings, tag, this.#catalogue));
  }

  /** Both brokers keep its sessions: one of the same name goes on where it was. */
  stop(name: string): void {
    this.#bridges.get(name)?.close();
    this.#bridges.delete(name);
  }

  reports(): readonly BridgeReport[] {
    this.#crossedBefore = this.#crossed();
    return [...this.#bridges.values()].map((bridge) => bridge.report());
  }

  /** Messages crossed that are in no report yet. */
  get hasNews(): boolean {
    return this.#crossed() !== this.#crossedBefore;
  }

  onTick(): void {
    if (this.#parts.directory !== null) this.#followCluster();
    for (const bridge of this.#bridges.values()) bridge.onTick();
  }

  close(): void {
    for (const bridge of this.#bridges.values()) bridge.close();
  }

  #followCluster(): void {
    for (const bridge of this.#handOver.settings.mqtt.bridges) {
      if (!this.isHere(bridge.name)) this.stop(bridge.name);
      else if (!this.#bridges.has(bridge.name)) this.start(bridge);
    }
  }

  #crossed(): number {
    let sum = 0;
    for (const { crossed } of this.#bridges.values()) sum += crossed;
    return sum;
  }
}

const INTERNAL_ORIGIN = { address: '', port: 0, isEncrypted: true, certificate: null, pskIdentity: '' } as const;

function identityOf({ name, tenant, local_user: user, queue_messages_max, queue_bytes_max }: BridgeSettings): Identity {
  const isSuperuser = user === '';
  const source = `bridge ${name}`;
  const queueLimits = { queueMessagesMax: queue_messages_max, queueBytesMax: queue_bytes_max };
  const who = { tenant, user: isSuperuser ? source : user, clientId: '', address: '', isSuperuser, source };
  return { ...who, expiresAtMs: 0, rules: null, queueLimits };
}

function bridgeOf(
  parts: ShardParts,
  { settings, brokerId }: ShardHandOver,
  bridge: BridgeSettings,
  tag: number,
  catalogue: ThreadCatalogue,
): Bridge {
  const { transport, engines, origins, connections, clock, log } = parts;
  const clusterId = parts.directory?.plan.clusterId;
  const owner =
    clusterId === undefined
      ? settings.node.id
      : (bridgeOwnersOf(catalogue.reader).get(bridge.name) ?? clusterId.slice(0, CLUSTER_ID_LENGTH));
  return new Bridge({
    name: bridge.name,
    brokerId: clusterId ?? brokerId,
    version: bridge.version === 4 ? 4 : 5,
    clientId: bridge.client_id === '' ? `robustmq-${owner}-${bridge.name}` : bridge.client_id,
    user: bridge.user,
    password: bridge.password,
    keepAliveSeconds: Math.ceil(bridge.keep_alive / 1000),
    inFlightMax: bridge.inflight,
    reconnectMsMin: bridge.reconnect_min,
    reconnectMsMax: bridge.reconnect_max,
    out: rulesOf(bridge.topics, 'out'),
    in: rulesOf(bridge.topics, 'in'),
    isPaused: () => isPausedByRestore(catalogue.reader),
    openRemote: (client) => openSocket(bridge, client, clock),
    openLocal: (client) => {
      const carrier = new LocalCarrier(transport, engines.mqtt.connectionOptions, client, clock);
      if (carrier.connection >= 0) {
        origins.note(carrier.connection, tag);
        connections.open(carrier.connection, engines.mqtt, tag);
      }
      return carrier;
    },
    clock,
    random: new SystemRandom(),
    log,
  });
}

function rulesOf(topics: readonly BridgeTopicSettings[], way: 'out' | 'in'): readonly TopicRule[] {
  return topics
    .filter(({ direction }) => direction === way || direction === 'both')
    .map(({ filter, qos, local_prefix: localPrefix, remote_prefix: remotePrefix }) => {
      return { filter, qos: qos === 0 ? 0 : 1, localPrefix, remotePrefix };
    });
}
