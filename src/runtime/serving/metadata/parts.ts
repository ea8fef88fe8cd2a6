import { createHash, randomUUID } from 'node:crypto';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { authorityOf } from '../../../base/authority.js';
import { SystemClock } from '../../../base/clock.js';
import { BrokerError } from '../../../base/errors.js';
import { SystemRandom } from '../../../base/random.js';
import { MetadataNode } from '../../../metadata/metadata-node.js';
import { hashOfToken } from '../../../metadata/node-access.js';
import type { PeerTls } from '../../../metadata/peers/peer-transport.js';
import type { NodeIdentity } from '../../../metadata/store/identity.js';
import { type Founding, MetadataStore } from '../../../metadata/store/metadata-store.js';
import { DRIVER_LIMITS } from '../../../raft/driver/limits.js';
import type { NodeId } from '../../../raft/messages.js';
import type { MetadataSettings } from '../../../settings/metadata-schema.js';
import { peersOf, VOTERS_MAX } from '../../../settings/peers.js';
import { StoreError } from '../../../storage/ports.js';
import { withJoinToken } from '../../core/data-directory/join-token.js';
import { sinkMigrationOf } from '../../core/migrations/former-sinks.js';
import { CorrectedClock } from '../../core/threads/corrected-clock.js';
import { PortLogger } from '../../core/threads/port-logger.js';
import { ThreadCells } from '../../core/threads/thread-cells.js';
import { type PeerFiles, readPeerFiles } from '../../core/tls/read-material.js';
import { discoverCluster } from './discovery.js';
import type { MetadataHandOver, MetadataNotice } from './orders.js';

/** Heartbeats over gRPC are a large part of an idle node's work. Two of them still fit into the shortest election timeout. */
const HEARTBEAT_TICKS = 4;
/** About a thousand users or rules, so that replaying a long log does not hold up the thread. */
const APPLIED_BYTES_PER_TURN = 128 * 1024;

/** The log of an initial member begins with a snapshot at this index. */
const FOUNDING_INDEX = 1;

/** The parts of the metadata thread, opened and wired, and not yet serving. */
export interface MetadataParts {
  readonly store: MetadataStore;
  readonly log: PortLogger;
  /** The machine's clock, for gRPC. */
  readonly clock: SystemClock;
  /** The clock for times that are stored in the catalogue, or compared with those. */
  readonly clusterClock: CorrectedClock;
  /** The current certificates: files are renewed. */
  tls: PeerTls | null;
  /** The members of the cluster that the node joined at this start, by `metadata.join`; null if it did not. */
  readonly joinedPeers: ReadonlyMap<NodeId, string> | null;
}

/** @throws BrokerError RMQ-1027, RMQ-1035, RMQ-1038. */
export async function openMetadata(handOver: MetadataHandOver, post: (notice: MetadataNotice) => void): Promise<MetadataParts> {
  const { settings, legacy, cells } = handOver;
  const log = new PortLogger(post, new ThreadCells(cells));
  const files = handOver.peerFiles ?? readPeerFiles(settings.grpc.tls);
  const tls = files === null ? null : peerTlsOf(files);
  const store = await openStore(settings.data_path, settings.journal.flush_deadline);
  store.queue.onFull = (isFull) => {
    if (isFull) log.error('metadata.full', 'the metadata disk is full; this node commits nothing until there is space');
    else log.info('metadata.room', 'the metadata disk has space again');
  };
  const parts = { store, log, clock: new SystemClock(), clusterClock: new CorrectedClock(new ThreadCells(cells)), tls };
  const mayJoin = settings.metadata.join.length > 0 && legacy === null && !handOver.hasJournal;
  const joinedPeers = mayJoin && (await isBlank(store)) ? await joinAtStart(parts, handOver) : null;
  if (store.identity === null) {
    if (legacy === null && handOver.hasJournal) throw new BrokerError('RMQ-1035', `(in ${settings.data_path})`);
    await store.found(foundingOf(settings.node.id, settings.metadata, legacy !== null));
  }
  await store.checkSnapshots().catch((error: unknown) => {
    throw storeFailure(error);
  });
  return { ...parts, joinedPeers };
}

/** A node that no leader has written to has confirmed nothing, so it may still take another identity. @throws BrokerError RMQ-1027. */
async function isBlank(store: MetadataStore): Promise<boolean> {
  if (store.identity === null) return true;
  try {
    await store.checkSnapshots();
    const { lastIndex, damagedUpTo } = store.openLog();
    return lastIndex <= FOUNDING_INDEX && damagedUpTo === 0;
  } catch (error) {
    throw storeFailure(error);
  }
}

async function joinAtStart(
  { store, log, clock, tls }: Omit<MetadataParts, 'joinedPeers'>,
  { settings: { node, roles, grpc, metadata }, version }: MetadataHandOver,
): Promise<MetadataParts['joinedPeers']> {
  const peers = peersOf(metadata);
  const joined = await discoverCluster({
    addresses: [...new Set([...metadata.join, ...peers.map(({ address }) => address)])],
    token: metadata.token,
    self: { name: node.id, address: grpc.advertised || authorityOf(grpc.host, grpc.port), roles, version },
    uuid: store.identity?.uuid ?? randomUUID(),
    asFounder: peers.some(({ name }) => name === node.id) ? foundingOf(node.id, metadata, false).identity : null,
    tls,
    clock,
    log,
  });
  if (joined === null) return null;
  if (!isDeepStrictEqual(joined.identity, store.identity)) await store.foundAnew({ kind: 'joins', identity: joined.identity });
  return joined.peers;
}

/** @param firstPeers nodes that are known before the catalogue is there. @throws BrokerError RMQ-1018, RMQ-1027. */
export function buildNode(
  { store, log, clusterClock: clock, tls }: MetadataParts,
  handOver: MetadataHandOver,
  firstPeers: ReadonlyMap<NodeId, string>,
): MetadataNode {
  const { settings, version } = handOver;
  const { token } = withJoinToken(settings).metadata;
  const random = new SystemRandom();
  try {
    return new MetadataNode({
      store,
      firstPeers,
      self: { name: settings.node.id, roles: settings.roles, version },
      zone: settings.node.zone,
      migration: sinkMigrationOf,
      namedPeers: new Map(peersOf(settings.metadata).map(({ name, address }) => [name, address])),
      leaseMs: settings.cluster.broker_lease,
      tls,
      token,
      limits: {
        ...DRIVER_LIMITS,
        heartbeatTicks: HEARTBEAT_TICKS,
        snapshotBytes: settings.metadata.snapshot_bytes,
        committedBytesMax: APPLIED_BYTES_PER_TURN,
        turnBytesMax: APPLIED_BYTES_PER_TURN,
      },
      tokenHash: hashOfToken(token),
      votersMax: VOTERS_MAX,
      drawBelow: (limit) => random.below(limit),
      clock,
      log,
    });
  } catch (error) {
    throw storeFailure(error);
  }
}

/** Addresses of the first voters, from the settings. */
export function firstPeersOf(metadata: MetadataSettings): ReadonlyMap<NodeId, string> {
  return new Map(peersOf(metadata).map(({ address }, at) => [at + 1, address]));
}

/** First voters derive the same founding id without having spoken to each other. See metadata/cluster-id.ts. */
function foundingOf(nodeName: string, metadata: MetadataSettings, hasLegacy: boolean): Founding {
  const peers = peersOf(metadata);
  const uuid = randomUUID();
  if (peers.length < 2) return { kind: 'first-voters', identity: { clusterId: randomUUID(), nodeId: 1, uuid }, voters: [1] };
  if (hasLegacy)
    throw new BrokerError('RMQ-1034', '(this data directory has streams of its own, and metadata.peers names other nodes)', {
      cure: 'Start this node alone first, then run `robust-ctl cluster join` on the other nodes',
    });
  const named = createHash('sha256')
    .update(`robustmq\n${metadata.peers.toSorted().join('\n')}\n${metadata.token}`)
    .digest('hex');
  const clusterId = [named.slice(0, 8), named.slice(8, 12), named.slice(12, 16), named.slice(16, 20), named.slice(20, 32)].join('-');
  const nodeId = peers.findIndex(({ name }) => name === nodeName) + 1;
  const identity: NodeIdentity = { clusterId, nodeId, uuid };
  return { kind: 'first-voters', identity, voters: peers.map((_, at) => at + 1) };
}

async function openStore(dataPath: string, flushDeadlineMs: number): Promise<MetadataStore> {
  try {
    return await MetadataStore.openInTurns(join(dataPath, 'metadata'), flushDeadlineMs);
  } catch (error) {
    throw storeFailure(error);
  }
}

function storeFailure(error: unknown): unknown {
  return error instanceof StoreError ? new BrokerError('RMQ-1027', `(${error.message})`, { cause: error }) : error;
}

/** Certificates in the form that gRPC takes. */
export function peerTlsOf({ cert, key, ca, peerName }: PeerFiles): PeerTls {
  return { cert: Buffer.from(cert), key: Buffer.from(key), ca: Buffer.from(ca), peerName };
}
