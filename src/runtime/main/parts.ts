import { closeSync } from 'node:fs';
import { anchorClock } from '../../base/arrival-clock.js';
import { type Clock, SystemClock } from '../../base/clock.js';
import { SYSTEM_LOOP } from '../../base/event-loop.js';
import type { Logger } from '../../base/logger.js';
import { SystemRandom } from '../../base/random.js';
import { RefusalLog } from '../../base/refusal-log.js';
import type { JournalShape } from '../../journal/placement.js';
import { hasHadCredentials } from '../../metadata/ports.js';
import { countPausedByRestore } from '../../metadata/restore-pause.js';
import { HTTP_TAG, MANAGEMENT_TAG } from '../../settings/listeners.js';
import type { Settings } from '../../settings/schema.js';
import type { Propose } from '../cluster/formation/ports.js';
import { AuditTrail } from '../core/audit/audit-trail.js';
import { markLevel } from '../core/data-directory/journal-shape.js';
import type { ShardCounters } from '../core/threads/shard-counters.js';
import type { ThreadCells } from '../core/threads/thread-cells.js';
import type { BackupHistory } from '../operations/backup/backup-history.js';
import { ANSWER_MS_MAX, Enquiries } from '../operations/operators/enquiries.js';
import { NodeAnswers } from '../operations/operators/node-answers.js';
import { NodeEvacuation } from '../operations/operators/node-evacuation.js';
import { OperatorAccounts } from '../operations/operators/operator-accounts.js';
import { SignInLinks } from '../operations/operators/sign-in-links.js';
import type { StreamCatalogue } from '../operations/operators/stream-catalogue.js';
import { NodeWatch } from '../operations/watch/node-watch.js';
import { spawnAuth } from '../serving/auth/spawn.js';
import { ConnectorThreads } from '../serving/connectors/connector-threads.js';
import { Dealer } from '../serving/listeners/dealer.js';
import { DescriptorWatch } from '../serving/listeners/descriptor-watch.js';
import type { Listeners } from '../serving/listeners/listeners.js';
import { type SpawnShard, spawnShard } from '../serving/shard/spawn.js';
import { askOtherNodes } from '../serving/storage/ask-other-nodes.js';
import { CatalogueCheckpoints } from '../serving/storage/catalogue-checkpoints.js';
import { answerClaimRequest } from '../serving/storage/claim-record.js';
import type { StorageConfig } from '../serving/storage/orders.js';
import { spawnStorage } from '../serving/storage/spawn.js';
import { StorageSupervisor } from '../serving/storage/storage-supervisor.js';
import { aboutNode } from './about-node.js';
import { AuthSupervisor } from './auth-supervisor.js';
import { CredentialsMark } from './credentials-mark.js';
import { dashboardLink } from './dashboard-link.js';
import { FlappingBans } from './flapping-bans.js';
import { holdingsOfShards } from './holdings.js';
import { Membership } from './membership.js';
import type { MetadataLink } from './metadata-link.js';
import type { SettingsInForce } from './settings-in-force.js';
import { ShardSet } from './shard-set.js';
import type { Supervisor } from './supervisor.js';
import type { TransportKind } from './transport-choice.js';

/** How shards are watched; for tests, which cannot wait as long. */
export interface Watching {
  /** Starts the threads of shards, where they serve more than the product does. */
  readonly spawn?: SpawnShard;
  /** Silence after which a serving shard counts as hung. */
  readonly silenceMsMax?: number;
}

/** What is there before the rest of the node is built: the ports are open, and the metadata thread starts. */
export interface OpenedParts {
  readonly settings: SettingsInForce;
  readonly log: Logger;
  readonly transportKind: TransportKind;
  readonly cells: ThreadCells;
  readonly shape: JournalShape;
  readonly metadata: MetadataLink;
  readonly listeners: Listeners;
  /** The configuration at the start; null without `storage.remote.url`. */
  readonly storageConfig: StorageConfig | null;
}

/** What the main thread of a node is made of, built and wired, and not yet running. */
export interface NodeParts extends OpenedParts {
  readonly shards: ShardSet;
  readonly membership: Membership;
  readonly counters: ShardCounters;
  readonly supervisor: Supervisor;
  readonly auth: AuthSupervisor;
  /** Null without `storage.remote.url`. */
  readonly storage: StorageSupervisor | null;
  readonly connectors: ConnectorThreads;
  readonly audit: AuditTrail;
  readonly backups: () => Promise<BackupHistory>;
  readonly bans: FlappingBans;
  readonly credentialsMark: CredentialsMark;
  readonly catalogue: StreamCatalogue;
  readonly enquiries: Enquiries;
  readonly answers: NodeAnswers;
  readonly links: SignInLinks;
  readonly accounts: OperatorAccounts;
  readonly evacuation: NodeEvacuation;
  readonly dealer: Dealer;
  readonly descriptors: DescriptorWatch;
  readonly watch: NodeWatch;
}

export function buildNode(opened: OpenedParts, watching: Watching): NodeParts {
  const { settings, log, transportKind, cells, shape, metadata, listeners } = opened;
  const shardCount = cells.shardCount;
  const machineClock = new SystemClock();
  const inForce = (): Settings => settings.inForce;
  const propose: Propose = (commands) => metadata.propose(commands);
  const membership: Membership = new Membership({
    settings: inForce,
    metadata,
    cluster: () => shards.cluster,
    areShardsServing: () => shards.supervisor.areAllServing,
    holdings: () => holdingsOfShards(enquiries, shardCount),
    clock: machineClock,
    log,
  });
  const shards: ShardSet = new ShardSet({
    settings: inForce,
    transportKind,
    cells,
    shape,
    metadata,
    listeners: () => listeners.handOver(),
    audit: { onChanged: (changes) => audit.onChanged(changes) },
    spawn: spawnShard,
    changes: () => answers.changes,
    markLevel: (level) => markLevel(inForce().data_path, level),
    membership,
    clock: machineClock,
    clockAnchor: anchorClock(),
    random: new SystemRandom(),
    loop: SYSTEM_LOOP,
    log,
    ...watching,
  });
  const { topology, counters, supervisor, catalogue, cluster } = shards;
  const { clock } = cluster;
  const auth = new AuthSupervisor({
    handOver: { settings: inForce(), cells: cells.memory },
    spawn: spawnAuth,
    clock,
    log,
    hasHadCredentials: () => hasHadCredentials(metadata.catalogue.reader),
    wantFull: () => metadata.wantFull(),
    isServing: (shard) => supervisor.isServing(shard),
    postToShard: (shard, order, ports) => supervisor.post(shard, order, ports),
  });
  const storage = startStorage(opened, shards, membership, clock);
  const connectors = new ConnectorThreads({
    settings: inForce,
    cells,
    catalogue: metadata.catalogue,
    wantFull: () => metadata.wantFull(),
    isServing: (shard) => supervisor.isServing(shard),
    connectShard: (shard, port) => supervisor.post(shard, { kind: 'connectors', port }, [port]),
    clock,
    log,
  });
  const descriptors = new DescriptorWatch(log, shardCount);
  const watch = new NodeWatch({
    settings: inForce,
    log,
    clock,
    cells,
    counters,
    shards: supervisor,
    cluster,
    descriptors,
    storage,
    encryptionFault: () => metadata.encryption.fault,
    pausedByRestore: () => countPausedByRestore(metadata.catalogue.reader, inForce().mqtt.bridges.length),
    connectorReports: () => connectors.reports,
    certificates: () => listeners.certificates.expiries,
    sources: () => auth.status?.sources ?? {},
  });
  const audit: AuditTrail = new AuditTrail({
    settings: inForce,
    catalogue: metadata.catalogue,
    clock,
    log,
    tell: (event, fields) => watch.events.onAudit(event, fields),
    share: (requests) => answers.asked.others.shareRequests(requests),
  });
  const enquiries: Enquiries = new Enquiries(supervisor, ANSWER_MS_MAX, cluster);
  const links = new SignInLinks(clock);
  const backups = lazyBackupHistory(opened, clock);
  const evacuation = new NodeEvacuation({ name: inForce().node.id, cells, connections: () => listeners.connections, clock, log });
  const answers: NodeAnswers = new NodeAnswers({
    evacuation,
    backups,
    connectors,
    storage,
    watch,
    dashboardLink: () => dashboardLink(listeners.http, links, inForce()),
    shardCount,
    get shape() {
      return shards.shape;
    },
    catalogue,
    enquiries,
    cluster,
    reader: metadata.catalogue.reader,
    clock,
    log,
    authCaughtUp: () => auth.caughtUp(),
    isJoining: () => metadata.isJoining,
    onSharedRequests: (requests) => audit.onShared(requests),
    about: () => aboutNode(parts),
    propose,
    askCluster: (question) => membership.commands.answer(question),
  });
  const dealer = new Dealer({
    cells,
    connectionsMax: () => inForce().mqtt.connections_max,
    rings: Array.from({ length: shardCount }, (_, shard) => topology.fromMainTo(shard)),
    isServing: (shard) => supervisor.isServing(shard),
    closeDescriptor: (descriptor) => closeSync(descriptor),
    log: new RefusalLog(log, clock),
  });
  const parts: NodeParts = {
    ...opened,
    shards,
    membership,
    counters,
    supervisor,
    auth,
    storage,
    connectors,
    audit,
    backups,
    bans: new FlappingBans({ settings: inForce, catalogue: metadata.catalogue, propose, clock, log }),
    credentialsMark: new CredentialsMark({ settings: inForce, catalogue: metadata.catalogue, propose, clock, log }),
    catalogue,
    enquiries,
    answers,
    links,
    accounts: new OperatorAccounts({ catalogue: metadata.catalogue, clock, log, backOff: () => inForce().auth }),
    evacuation,
    dealer,
    descriptors,
    watch,
  };
  wireThreads(parts);
  wireShards(parts);
  return parts;
}

/** The history is loaded at its first use, to keep the start short. */
function lazyBackupHistory({ settings, log }: OpenedParts, clock: Clock): () => Promise<BackupHistory> {
  let history: BackupHistory | undefined;
  return async () => {
    const { BackupHistory } = await import('../operations/backup/backup-history.js');
    history ??= new BackupHistory(settings.inForce.data_path, clock, log);
    return history;
  };
}

function startStorage(
  opened: OpenedParts,
  { supervisor, cluster }: ShardSet,
  membership: Membership,
  clock: Clock,
): StorageSupervisor | null {
  const { storageConfig, settings, cells, metadata, log } = opened;
  if (storageConfig === null) return null;
  const storage = new StorageSupervisor({
    config: storageConfig,
    dataPath: settings.inForce.data_path,
    cells: cells.memory,
    spawn: spawnStorage,
    askOtherNodes: (name) => askOtherNodes(cluster, name),
    askCatalogue: (request) => answerClaimRequest(metadata, request),
    // While a node joins a cluster, its catalogue and its identity change one after the other.
    clusterId: () => {
      const id = metadata.catalogue.reader.get('cluster', {})?.id;
      return id !== undefined && id === metadata.identity?.clusterId && membership.formation.mode.kind !== 'waiting' ? id : null;
    },
    isServing: (shard) => supervisor.isServing(shard),
    connectShard: (shard, port) => supervisor.post(shard, { kind: 'storage', port }, port === null ? [] : [port]),
    clock,
    log,
  });
  const intervalMs = (): number => settings.inForce.storage.remote.checkpoint_interval;
  storage.checkpoints = new CatalogueCheckpoints({ remote: storage.remote, metadata, intervalMs, clock, random: new SystemRandom(), log });
  return storage;
}

/** What the metadata thread and the files of certificates say goes to the other threads. */
function wireThreads(parts: NodeParts): void {
  const { metadata, membership, listeners, supervisor, auth, audit, shards, dealer, connectors, answers } = parts;
  listeners.passTo((tag, descriptors, count) => {
    dealer.deal(tag, descriptors, count);
    listeners.certificates.onAccepted(tag);
  });
  listeners.certificates.onChanged = (tag, material) => {
    if (tag === HTTP_TAG || tag === MANAGEMENT_TAG) listeners.secureHttp();
    else supervisor.postToAll({ kind: 'tls', tag, material });
  };
  listeners.certificates.followPeerFiles((files) => {
    metadata.renew(files);
    membership.hub.renew(files);
  });
  listeners.certificates.untilPeersApplied = () => metadata.ordersDone();
  metadata.onChanged = (changes) => audit.onChanged(changes);
  metadata.onConfirm = () => answers.changes.confirm();
  metadata.onFull = (chunks) => {
    shards.onFull(chunks, metadata.catalogue.isConfirmed);
    auth.onFull(chunks);
    connectors.onFull(chunks);
  };
  metadata.onDelta = (delta) => {
    shards.onDelta(delta);
    auth.onDelta(delta);
    connectors.onDelta(delta);
  };
  if (metadata.hasFull) metadata.wantFull(); // It came before these were there to hear it.
}

/** What happens to shards, and what they say, goes to the parts that follow them. */
function wireShards(parts: NodeParts): void {
  const { supervisor, enquiries, watch, auth, audit, bans, descriptors, shards, listeners, dealer } = parts;
  supervisor.onAnswer = (ticket, answer) => enquiries.onAnswer(ticket, answer);
  listeners.certificates.untilShardsApplied = () =>
    Promise.all(Array.from({ length: parts.cells.shardCount }, (_, shard) => enquiries.ordersDone(shard)));
  supervisor.onTraced = (traced) => watch.onTraced(traced);
  supervisor.onEvents = (part) => watch.events.onShard(part);
  supervisor.onAccessReport = ({ refusals, connects, missing }) => {
    audit.onRefusals(refusals, missing);
    watch.events.onRefusals(refusals);
    bans.onConnects(connects);
  };
  supervisor.onShardServing = (shard) => {
    auth.onShardServing(shard);
    parts.storage?.onShardServing(shard);
    parts.connectors.onShardServing(shard);
    watch.onShardServing(shard);
    if (descriptors.isShort) supervisor.post(shard, { kind: 'pause-accepting' }); // It came after the others were told.
  };
  shards.onShardDown = (shard, hasDied) => {
    enquiries.onShardDown(shard);
    if (hasDied) watch.onShardDown(shard);
    auth.onShardDown(shard);
    for (const listener of listeners.onShardDown(shard)) supervisor.postToAll({ kind: 'accept-from', listener });
    dealer.replace(shard, shards.topology.fromMainTo(shard));
  };
}
