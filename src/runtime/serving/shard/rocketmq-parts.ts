import { isIPv4 } from 'node:net';
import { unzipSync } from 'node:zlib';
import type { Identity, Origin } from '../../../auth/ports.js';
import { isUnverified } from '../../../auth/ports.js';
import { authorityOf } from '../../../base/authority.js';
import { partitionOfKey } from '../../../base/murmur2.js';
import { secretKeyIn } from '../../../base/secret-keys.js';
import type { BrokerEngine } from '../../../broker/engine.js';
import type { ProtocolHost } from '../../../broker/host/ports.js';
import { groupsOf } from '../../../broker/operator/list-consumer-groups.js';
import type { OutcomeChecker } from '../../../broker/queues/held/ports.js';
import { ShardHeld } from '../../../broker/queues/held/shard-held.js';
import { ShardLeases } from '../../../broker/queues/leases/shard-leases.js';
import type { PartitionDirectory } from '../../../broker/streams/partitions/partition-directory.js';
import { ShardPartitions } from '../../../broker/streams/partitions/shard-partitions.js';
import { BatchError } from '../../../journal/batch/batch-error.js';
import { inflateRecords } from '../../../journal/batch/inflate.js';
import { CODEC } from '../../../journal/batch/layout.js';
import { RocketMqEngine } from '../../../protocols/rocketmq/engine.js';
import { FilteringCodec } from '../../../protocols/rocketmq/model/filters.js';
import { RocketMqModel } from '../../../protocols/rocketmq/model/shard-model.js';
import { runTask } from '../../../protocols/rocketmq/model/task.js';
import type { BodyCodec, BrokerAddress, RocketMqParts, RocketMqSettings } from '../../../protocols/rocketmq/ports.js';
import type { Settings } from '../../../settings/schema.js';
import type { ConnectionId } from '../../../transport/ports.js';
import { diskOf } from '../../core/data-directory/free-space.js';
import type { ThreadCatalogue } from '../../core/threads/thread-catalogue.js';
import { reachableHostOf } from './kafka-node.js';
import type { ListenerHandOver } from './orders.js';

const UNITS_MS: Readonly<Record<string, number>> = { ms: 1, s: 1000, m: 60_000, h: 3_600_000, d: 86_400_000 };
const LOOPBACK = '127.0.0.1';

/** What RocketMQ is built on. */
export interface RocketMqGround {
  readonly broker: BrokerEngine;
  readonly directory: PartitionDirectory;
  readonly host: ProtocolHost;
  readonly catalogue: ThreadCatalogue;
  readonly listeners: RocketMqListeners;
  readonly settings: () => Settings;
  readonly openCompanion: (origin: Origin) => ConnectionId;
}

/** The RocketMQ listeners of this node, as its shards hear of them. */
export class RocketMqListeners {
  address: BrokerAddress = addressOf(LOOPBACK, LOOPBACK, 0);
  readonly #names = new Map<number, string>();

  /** @param all the listeners that are open now. */
  take(all: readonly ListenerHandOver[]): void {
    for (const { definition } of all) this.#names.set(definition.tag, definition.name);
    // The name server serves every request, so it stands in for a broker listener that has given way to another program.
    const [serving] = ['rocketmq.broker', 'rocketmq.name_server', 'rocketmq.grpc'].flatMap((name) =>
      all.filter(({ definition }) => definition.name === name),
    );
    if (serving === undefined) return;
    const { host, advertised_host, advertised_port } = serving.definition;
    const own = reachableHostOf(host);
    this.address = addressOf(advertised_host || own, [advertised_host, own].find(isIPv4) ?? LOOPBACK, advertised_port || serving.port);
  }

  isGrpc(tag: number): boolean {
    return this.#names.get(tag) === 'rocketmq.grpc';
  }
}

/** Call it while the shard is built. It sends nothing to other shards until a RocketMQ client has done something. */
export function openRocketMq({ broker, directory, host, catalogue, listeners, ...ground }: RocketMqGround): RocketMqEngine {
  const { context, topics, streams, records } = broker;
  const codec = new FilteringCodec();
  let converted: { readonly from: Settings; readonly settings: RocketMqSettings } | null = null;
  const settings = (): RocketMqSettings => {
    const from = ground.settings();
    if (converted?.from !== from) converted = { from, settings: rocketMqSettingsOf(from) };
    return converted.settings;
  };
  const partitions = new ShardPartitions(directory, codec, broker.writes, () => context.broker.knowsLiveInterest);
  const checker: OutcomeChecker = {
    get intervalMs(): number {
      return settings().transactionCheckIntervalMs;
    },
    get checksMax(): number {
      return settings().transactionChecksMax;
    },
    check: (name, position, done) => runTask(model.clients.check(name, position), (wasAsked) => done(wasAsked === true)),
  };
  const parts: RocketMqParts = {
    host,
    random: context.random,
    streams,
    partitions,
    intake: topics.intake,
    leases: new ShardLeases(directory, partitions.pages, () => groupsOf(context).offsets),
    held: new ShardHeld(directory, topics, checker, broker.writes),
    peers: context.peers,
    leads: context.leadership,
    journal: context.journal,
    consumerGroups: () => groupsOf(context),
    grantsOf: (identity: Identity) => records.grantsOf(identity),
    admitsForwarded: (identity) => ground.settings().security.profile === 'open' || (identity !== null && !isUnverified(identity)),
    hasTenant: (name) => context.authenticator.hasTenant(name),
    secretKeysOf: (tenant, name) => {
      const { scram = [], oldPassword: old } = catalogue.reader.get('user', { tenant, name }) ?? {};
      const oldKeys = old !== undefined && old.untilMs > context.clock.nowMs() ? old.scram : [];
      return [secretKeyIn(scram), secretKeyIn(oldKeys)].filter((key) => key !== null);
    },
    inflate,
    partitionOfKey,
    settings,
    brokerAddress: () => listeners.address,
    isGrpc: (tag) => listeners.isGrpc(tag),
    disk: () => diskOf(ground.settings().data_path),
    openCompanion: ground.openCompanion,
  };
  const model = new RocketMqModel(parts, codec);
  context.guestGroups = model.homes;
  return new RocketMqEngine(model);
}

function rocketMqSettingsOf({ rocketmq }: Settings): RocketMqSettings {
  return {
    clusterName: rocketmq.cluster_name,
    brokerName: rocketmq.broker_name,
    autoCreatesTopics: rocketmq.auto_create_topics,
    defaultQueues: rocketmq.default_queues,
    messageBytesMax: rocketmq.message_bytes_max,
    delayLevelsMs: Array.from(rocketmq.delay_levels.matchAll(/(\d+)([a-z]+)/g), ([, amount, unit]) => Number(amount) * UNITS_MS[unit]),
    transactionTimeoutMs: rocketmq.transaction_timeout,
    transactionCheckIntervalMs: rocketmq.transaction_check_interval,
    transactionChecksMax: rocketmq.transaction_checks_max,
  };
}

function addressOf(host: string, ipv4: string, port: number): BrokerAddress {
  const bytes = Buffer.from([...ipv4.split('.').map(Number), 0, 0, port >> 8, port & 0xff]);
  return { authority: authorityOf(host, port), hex: bytes.toString('hex').toUpperCase() };
}

function inflate(codec: BodyCodec, bytes: Uint8Array, bytesMax: number): Uint8Array | null {
  try {
    return codec === 'zlib' ? unzipSync(bytes, { maxOutputLength: bytesMax }) : Buffer.from(inflateRecords(CODEC[codec], bytes, bytesMax));
  } catch (error) {
    if (codec !== 'zlib' && !(error instanceof BatchError)) throw error;
    return null;
  }
}
