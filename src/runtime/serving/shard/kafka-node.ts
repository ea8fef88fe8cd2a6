import { hostname, networkInterfaces } from 'node:os';
import type { GroupId } from '../../../journal/ports.js';
import type { CatalogueReader } from '../../../metadata/ports.js';
import type { KafkaAddress, KafkaCluster, KafkaNode, KafkaNodeSettings, ZoneReads } from '../../../protocols/kafka/ports.js';
import type { KafkaSettings } from '../../../settings/kafka-schema.js';
import type { ClusterDirectory, ListenerAddress } from '../../cluster/member/directory-port.js';
import { defaultPartitionsOf } from '../metadata/default-partitions.js';
import { clusterOfNodes, clusterOfOne, waitsForCopies } from './kafka-cluster.js';
import { zoneReadsOf } from './kafka-zones.js';
import type { ListenerHandOver } from './orders.js';

const ANY = ['0.0.0.0', '::'];

/** What Kafka's clients hear of this node and its cluster: by which addresses they reach the brokers, for each listener. */
export class AdvertisedNode implements KafkaNode {
  readonly zoneReads: ZoneReads | undefined;
  readonly #directory: ClusterDirectory | null;
  readonly #catalogue: { readonly reader: CatalogueReader };
  readonly #settings: () => KafkaSettings;
  #converted: { readonly from: KafkaSettings; readonly settings: KafkaNodeSettings } | null = null;
  /** By the listener's tag. */
  readonly #addresses = new Map<number, KafkaAddress>();
  readonly #encrypted = new Set<number>();
  /** The names of the Kafka listeners by tag. */
  readonly #names = new Map<number, string>();

  constructor(catalogue: { readonly reader: CatalogueReader }, settings: () => KafkaSettings, directory: ClusterDirectory | null = null) {
    this.zoneReads = directory === null ? undefined : zoneReadsOf(directory, (listener) => this.clusterFor(listener));
    this.#directory = directory;
    this.#catalogue = catalogue;
    this.#settings = settings;
  }

  get clusterId(): string {
    return this.#catalogue.reader.get('cluster', {})?.id ?? '';
  }

  get isLeaving(): boolean {
    const plan = this.#directory?.plan;
    return plan?.nodes.find(({ id }) => id === plan.self)?.state === 'leaving';
  }

  get fileHost(): number {
    return this.#directory?.plan.self ?? 0;
  }

  get settings(): KafkaNodeSettings {
    const from = this.#settings();
    if (this.#converted?.from !== from) {
      const settings = {
        autoCreatesTopics: from.auto_create_topics,
        defaultPartitions: from.default_partitions || defaultPartitionsOf(this.#catalogue.reader),
        prefersBlocks: from.partition_blocks,
        transactionTimeoutMsMax: from.transaction_timeout_max,
        transactionalIdExpirationMs: from.transactional_id_expiration,
        requestBytesMax: from.request_bytes_max,
      };
      this.#converted = { from, settings };
    }
    return this.#converted.settings;
  }

  listen({ definition, port }: ListenerHandOver): void {
    const { tag, kind, host, advertised_host, advertised_port } = definition;
    this.#addresses.set(tag, { host: advertised_host || reachableHostOf(host), port: advertised_port || port });
    if (kind === 'tls') this.#encrypted.add(tag);
    if (definition.protocol === 'kafka') this.#names.set(tag, definition.name);
  }

  /** The Kafka listeners of this node, for the other nodes to advertise. */
  addresses(): readonly ListenerAddress[] {
    return Array.from(this.#names, ([tag, name]) => [name, this.#addressOf(tag).host, this.#addressOf(tag).port]);
  }

  clusterFor(listener: number): KafkaCluster {
    const own = this.#addressOf(listener);
    return this.#directory === null ? clusterOfOne(own) : clusterOfNodes(this.#directory, this.#names.get(listener) ?? '', own);
  }

  waitsForCopies(group: GroupId, count: number): boolean {
    return this.#directory === null || waitsForCopies(this.#directory, group, count);
  }

  protocolOf(listener: number): 'PLAINTEXT' | 'SSL' {
    return this.#encrypted.has(listener) ? 'SSL' : 'PLAINTEXT';
  }

  #addressOf(listener: number): KafkaAddress {
    return this.#addresses.get(listener) ?? { host: hostname(), port: 0 };
  }
}

/** The host by which clients reach a listener that is bound to this one. */
export function reachableHostOf(host: string): string {
  return ANY.includes(host) ? addressOfMachine() : host;
}

/** The first that others can reach. */
function addressOfMachine(): string {
  const all = Object.values(networkInterfaces()).flatMap((addresses = []) => addresses);
  return all.find(({ family, internal }) => family === 'IPv4' && !internal)?.address ?? hostname();
}
