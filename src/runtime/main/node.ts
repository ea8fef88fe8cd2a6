import type { NodeQuestion } from '../../admin/questions/question.js';
import type { Logger } from '../../base/logger.js';
import type { ShardId } from '../../broker/core/model.js';
import { hasHadCredentials } from '../../metadata/ports.js';
import { takesAnonymous } from '../../settings/auth-chain.js';
import type { SettingsThread } from '../../settings/live-settings.js';
import type { Settings } from '../../settings/schema.js';
import type { SettingOrigins } from '../../settings/setting-rows.js';
import { hasLanes, migrateJournal, openShape, readShape, shapeOfSettings } from '../core/data-directory/journal-shape.js';
import { readLegacyStreams, setLegacyStreamsAside } from '../core/migrations/legacy-streams.js';
import { levelIndexOf } from '../core/threads/port-logger.js';
import { ThreadCells } from '../core/threads/thread-cells.js';
import type { TlsFiles } from '../core/tls/tls-files.js';
import type { BackedUpNode } from '../operations/backup/send-backup.js';
import { BrokerShards } from '../operations/operators/broker-shards.js';
import { auditedRequest } from '../operations/operators/requests.js';
import { withConnectionsThatFit } from '../serving/listeners/descriptor-share.js';
import { Listeners, type OpenListener } from '../serving/listeners/listeners.js';
import { memoryMaxBytes } from '../serving/shard/memory-budgets.js';
import type { ShardFailure } from '../serving/shard/orders.js';
import { storageConfigOf } from '../serving/storage/config.js';
import { adminAccess, type NodeFacts } from './admin-access.js';
import { createBootstrapAccounts } from './bootstrap-accounts.js';
import { ConnectorsOfSettings } from './connectors-of-settings.js';
import { dashboardLink, dashboardUrl } from './dashboard-link.js';
import { endInHaste } from './haste.js';
import { MemoryKeeper } from './memory-keeper.js';
import { MetadataLink } from './metadata-link.js';
import { buildNode, type NodeParts, type OpenedParts, type Watching } from './parts.js';
import { SettingsInForce } from './settings-in-force.js';
import type { StartupDefinitions } from './startup-definitions.js';
import { statusReport } from './status-report.js';
import { chooseTransport, type TransportKind } from './transport-choice.js';

const TICK_MS = 100;
/** Ticks between two looks at the files of certificates. */
const LOOK_TICKS = 30;

/** A node that is up: every listener is open, every shard serves. On the main thread. */
export class RunningNode {
  readonly transportKind: TransportKind;
  readonly shardCount: number;
  /** Called once when the node cannot go on. */
  onFatal: (error: unknown) => void = () => {};
  readonly #parts: NodeParts;
  readonly #timer: NodeJS.Timeout;
  readonly #onProcessExit = (): void => endInHaste(this.#parts.cells, this.#parts.supervisor, this.shardCount);
  readonly #memory = new MemoryKeeper();
  readonly #connectorsOfSettings: ConnectorsOfSettings;
  #ticks = 0;
  #stopped: Promise<void> | null = null;

  static async start(given: Settings, log: Logger, watching: Watching = {}): Promise<RunningNode> {
    const definitions = await readDefinitions(given, log);
    const node = new RunningNode(buildNode(await open(given, log), watching));
    const { settings, listeners } = node.#parts;
    const { data_path: dataPath } = settings.inForce;
    try {
      const needsCertificate = listeners.certificates.needsDevelopmentAtStart || !listeners.isAcceptingOnMain;
      await Promise.all([node.#startThreads(), needsCertificate && listeners.certificates.prepareDevelopment(Date.now())]);
      await node.#connectorsOfSettings.check(given.connectors);
      await node.#connectorsOfSettings.apply();
      setLegacyStreamsAside(dataPath);
      // Clients that come before the shards have it wait.
      if (needsCertificate) setImmediate(() => listeners.certificates.provideDevelopment(Date.now()));
      await definitions?.apply(node.#facts);
      listeners.http?.serve({ access: adminAccess(node.#facts), dataPath, log, clock: node.#parts.shards.cluster.clock });
      listeners.management.serve(async () => (await import('./management-options.js')).managementOptions(node.#facts, log));
    } catch (error) {
      await node.stop();
      throw error;
    }
    return node;
  }

  private constructor(parts: NodeParts) {
    this.#parts = parts;
    this.transportKind = parts.transportKind;
    this.shardCount = parts.cells.shardCount;
    this.#connectorsOfSettings = new ConnectorsOfSettings(parts.answers.asked, () => parts.settings.inForce.connectors, parts.log);
    parts.metadata.onMqttCall = async (call) => {
      const { answerCall } = await import('../operations/operators/grpc/verbs.js');
      return await answerCall(call, (question, ask) => this.query({ verb: 'ask', question, ask }, call.by));
    };
    process.on('exit', this.#onProcessExit);
    this.#timer = setInterval(() => this.#tick(), TICK_MS);
  }

  get listeners(): readonly OpenListener[] {
    return this.#parts.listeners.open;
  }

  /** Which one runs and why. */
  get webSocketEngine(): string {
    return this.#parts.listeners.engines.webSocketEngine;
  }

  get tlsEngine(): string {
    return this.#parts.listeners.engines.tlsEngine;
  }

  /** host:port of the control plane; empty: it is disabled. */
  get grpcAddress(): string {
    return this.#parts.metadata.grpcAddress;
  }

  /** host:port of metrics, health and API; empty: it is disabled. */
  get httpAddress(): string {
    return this.#parts.listeners.http?.address ?? '';
  }

  /** The address of RabbitMQ's management API, with its scheme. It is empty if the port is not open. */
  get managementUrl(): string {
    return this.#parts.listeners.management.url;
  }

  /** Empty: there is no HTTP port. While there is no operator, it signs in once. */
  dashboardUrl(): string {
    const { listeners, links, metadata, settings } = this.#parts;
    const { http } = listeners;
    if (http === null) return '';
    const hasOperators = metadata.catalogue.reader.count('operator') > 0;
    return hasOperators ? dashboardUrl(http, settings.inForce) : dashboardLink(http, links, settings.inForce).url;
  }

  takesAnonymous(listener: string): boolean {
    const { auth, security } = this.#parts.settings.inForce;
    return takesAnonymous(auth, security.profile, listener, hasHadCredentials(this.#parts.metadata.catalogue.reader));
  }

  connections(): number {
    return this.#parts.cells.connections;
  }

  connectionsOf(shard: ShardId): number {
    return this.#parts.cells.connectionsOf(shard);
  }

  /** Answers an admin request from any interface. @param by the caller, for the audit log. @throws BrokerError. */
  async query(question: NodeQuestion, by = 'control socket'): Promise<object> {
    const { audit, answers } = this.#parts;
    const audited = await auditedRequest(question);
    const answer = answers.answer(question);
    return audited === null ? answer : audit.witness(audited, by, answer);
  }

  /** The bytes of a backup of the whole broker. */
  async *backup(order: string | null, by = 'control socket'): AsyncGenerator<Uint8Array> {
    const { cells, shards, enquiries, metadata, storage, audit, log } = this.#parts;
    const { sendBackup } = await import('../operations/backup/send-backup.js');
    const node: BackedUpNode = {
      shards: new BrokerShards(cells.shardCount, () => shards.shape, shards.cluster),
      enquiries,
      catalogue: () => metadata.snapshot(true),
      reader: metadata.catalogue.reader,
      remote: storage?.remote ?? null,
      clock: shards.cluster.clock,
      history: await this.#parts.backups(),
      note: (event, fields) => {
        log[event === 'failed' ? 'warn' : 'info'](`backup.${event}`, `backup ${event}`, fields);
        audit.noteBackup(`backup.${event}`, by, fields);
      },
    };
    yield* sendBackup(node, order);
  }

  /** Changes nothing. @throws BrokerError RMQ-1002 if a definition is invalid. */
  checkConnectors({ connectors }: Settings): Promise<void> {
    return this.#connectorsOfSettings.check(connectors);
  }

  /** Settings that differ from those in force in what a running node takes over. @throws BrokerError: then all is as it was. */
  async takeSettings(given: Settings, threads: ReadonlySet<SettingsThread>): Promise<void> {
    await this.#connectorsOfSettings.check(given.connectors);
    await this.#parts.settings.take(given, threads, this.#parts, adminAccess(this.#facts));
    await this.#connectorsOfSettings.apply();
    // `confirm` may share a wait that began before the new settings were sent.
    const { changes } = this.#parts.answers;
    await Promise.all([changes.threadsDone(), changes.confirm()]);
  }

  /** The launcher has read the settings, and knows where from. */
  onAskOrigins(read: () => SettingOrigins): void {
    this.#parts.settings.origins = read;
  }

  /** Writes a reload of the settings into the audit log. */
  noteReload(by: string, outcome: object): void {
    this.#parts.audit.noteReload(by, outcome);
  }

  /** Certificates of TLS listeners. */
  get certificates(): TlsFiles {
    return this.#parts.listeners.certificates;
  }

  /** Plain data. */
  status(): object {
    return statusReport(this.#facts);
  }

  /** Has one shard fail as by a bug; the supervisor replaces it. For tests. */
  terminateShard(shard: ShardId, how: ShardFailure = 'throw'): void {
    this.#parts.supervisor.failShard(shard, how);
  }

  /** Has the thread of authentication end as by a bug. For tests. */
  failAuthentication(): void {
    this.#parts.auth.failThread();
  }

  /** The catalogue and the way to change it. For tests. */
  get metadata(): NodeParts['metadata'] {
    return this.#parts.metadata;
  }

  /** The remote store; null without `storage.remote.url`. */
  get storage(): NodeParts['storage'] {
    return this.#parts.storage;
  }

  get connectors(): NodeParts['connectors'] {
    return this.#parts.connectors;
  }

  /** Whether a shard serves. For tests. */
  isServing(shard: ShardId): boolean {
    return this.#parts.supervisor.isServing(shard);
  }

  /** Stops accepting, tells clients, waits until they are gone or 5 s, and ends the shards. Idempotent. */
  stop(): Promise<void> {
    this.#stopped ??= this.#stop();
    return this.#stopped;
  }

  async #stop(): Promise<void> {
    this.#connectorsOfSettings.close();
    const { shards, listeners, auth, accounts, metadata, audit, bans, watch, storage } = this.#parts;
    listeners.close();
    await this.connectors.stop();
    await shards.stop();
    await storage?.stop();
    await listeners.http?.close(); // Until now it says that the node is not ready.
    await accounts.close();
    await auth.stop();
    await metadata.stop();
    bans.close();
    await audit.close();
    clearInterval(this.#timer);
    watch.close();
    process.off('exit', this.#onProcessExit);
  }

  async #startThreads(): Promise<void> {
    const { shards, supervisor, metadata, membership, auth, settings, dealer, log } = this.#parts;
    await shards.start(() => createBootstrapAccounts(settings.inForce.bootstrap, metadata, log, () => this.#stopped === null));
    dealer.open();
    await auth.ready();
    supervisor.onFatal = (error) => this.onFatal(error);
    metadata.onFatal = (error) => this.onFatal(error);
    membership.hub.onFatal = (error) => this.onFatal(error);
  }

  get #facts(): NodeFacts {
    return {
      ...this.#parts,
      isServing: () => this.#stopped === null,
      ask: (question, ask, by) => this.query({ verb: 'ask', question, ask }, by),
      backup: (order, by) => this.backup(order, by),
    };
  }

  #tick(): void {
    const { listeners, cells, log, shards, auth, watch, settings, membership } = this.#parts;
    this.#ticks += 1;
    if (this.#ticks % LOOK_TICKS === 0) listeners.certificates.look(Date.now());
    const messagesPerSecond = watch.numbers.rates.messagesIn + this.connectors.recordsPerSecond + watch.numbers.clusterMessagesPerSecond;
    this.#memory.onTick(messagesPerSecond, memoryMaxBytes(settings.inForce), this.#parts.storage?.status.bytesDown);
    cells.logLevel = levelIndexOf(log);
    this.#watchDescriptors();
    shards.tick();
    membership.tick();
    this.#parts.evacuation.tick(TICK_MS);
    auth.tick();
    this.#parts.credentialsMark.maybePropose();
    this.#parts.storage?.tick();
    this.connectors.tick();
    watch.tick();
  }

  /** Main's own acceptor pauses by itself. */
  #watchDescriptors(): void {
    const { descriptors, supervisor } = this.#parts;
    const wasShort = descriptors.isShort;
    descriptors.tick(this.connections());
    const { isShort } = descriptors;
    if (isShort !== wasShort) supervisor.postToAll({ kind: isShort ? 'pause-accepting' : 'resume-accepting' });
  }
}

/** A node without the setting does not load the code of the import. @throws BrokerError RMQ-1002. */
async function readDefinitions({ amqp }: Settings, log: Logger): Promise<StartupDefinitions | null> {
  return amqp.definitions === '' ? null : await (await import('./startup-definitions.js')).StartupDefinitions.read(amqp.definitions, log);
}

/** Takes the ports, and starts the metadata thread: it loads while this thread opens listeners. @throws BrokerError, and leaves nothing open. */
async function open(given: Settings, log: Logger): Promise<OpenedParts> {
  const transportKind = chooseTransport(given, log);
  const settings = withConnectionsThatFit(given, log);
  const storageConfig = storageConfigOf(settings);
  const cells = ThreadCells.create(settings.runtime.shards);
  cells.logLevel = levelIndexOf(log);
  const hasJournal = hasLanes(settings.data_path);
  const legacy = readLegacyStreams(settings.data_path);
  const keepsJournal = hasJournal || settings.roles.includes('journal');
  const shape = keepsJournal ? openShape(settings, legacy?.shape ?? null) : shapeOfSettings(settings);
  if (keepsJournal) await migrateJournal(settings, shape, log);
  // The catalogue has the shapes of separate brokers. That of a member is in the record of its cluster.
  const isSeparate = hasJournal ? readShape(settings.data_path)?.member === undefined : keepsJournal && settings.metadata.peers.length < 2;
  const metadata = new MetadataLink({ settings, cells: cells.memory, shape: isSeparate ? shape : null, hasJournal, legacy }, log);
  try {
    const listeners = await Listeners.open(settings, transportKind, log);
    const inForce = new SettingsInForce(settings, given.mqtt.connections_max);
    return { settings: inForce, log, transportKind, cells, shape, metadata, listeners, storageConfig };
  } catch (error) {
    await metadata.stop();
    throw error;
  }
}

/** Starts everything; throws BrokerError and leaves nothing open if a part does not start. */
export function startNode(settings: Settings, log: Logger, watching: Watching = {}): Promise<RunningNode> {
  return RunningNode.start(settings, log, watching);
}
