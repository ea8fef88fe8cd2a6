import type { Accounts, AdminAccess } from '../../admin/ports.js';
import type { NodeQuestion } from '../../admin/questions/question.js';
import { SystemClock } from '../../base/clock.js';
import type { Logger } from '../../base/logger.js';
import { PRODUCT_VERSION } from '../../base/version.js';
import { httpTlsOf } from '../../settings/listeners.js';
import type { Settings } from '../../settings/schema.js';
import type { SettingOrigins } from '../../settings/setting-rows.js';
import { UNDECIDED } from '../cluster/formation/decision.js';
import type { Propose } from '../cluster/formation/ports.js';
import { riskOfStopping } from '../cluster/formation/safe-to-stop.js';
import { levelIndexOf } from '../core/threads/port-logger.js';
import { ThreadCells } from '../core/threads/thread-cells.js';
import { certificateSamples } from '../core/tls/certificate-samples.js';
import { faultsOfTerms } from '../core/tls/certificate-terms.js';
import { TlsFiles } from '../core/tls/tls-files.js';
import type { AboutNode } from '../operations/operators/about-node.js';
import { Enquiries } from '../operations/operators/enquiries.js';
import { NodeAnswers } from '../operations/operators/node-answers.js';
import { definitionOf } from '../operations/operators/requests.js';
import { noShards } from '../operations/operators/shard-poll.js';
import { StreamCatalogue } from '../operations/operators/stream-catalogue.js';
import { buildInfo, leaderCheck, processSamples, raftSamples } from '../operations/watch/process-samples.js';
import { HttpPort, type Served } from '../serving/listeners/http-port.js';
import { ofOperators, pageOf } from './about-node.js';
import { MetadataLink } from './metadata-link.js';

const LOG_LEVEL_MS = 100;
/** Ticks between two looks at the files of certificates. */
const LOOK_TICKS = 30;

/** A node with the role `meta` alone: it keeps the metadata of the cluster, and serves no clients. */
export class MetadataOnlyNode {
  readonly listeners: readonly never[] = [];
  readonly shardCount = 0;
  readonly transportKind = 'node';
  readonly tlsEngine = 'none';
  readonly webSocketEngine = 'none, this node does not have the role broker';
  onFatal: (error: unknown) => void = () => {};
  readonly #metadata: MetadataLink;
  readonly #timer: NodeJS.Timeout;
  #http: HttpPort | null;
  /** Null: it does not serve yet. */
  #served: Served | null = null;
  /** Certificates of gRPC. */
  readonly certificates: TlsFiles;
  #isServing = false;
  #settings: Settings;
  #origins: () => SettingOrigins | null = () => null;
  readonly #answers: NodeAnswers;

  static async start(settings: Settings, log: Logger): Promise<MetadataOnlyNode> {
    const cells = ThreadCells.create(1);
    const handOver = {
      settings,
      cells: cells.memory,
      shape: null,
      hasJournal: false,
      legacy: null,
    };
    cells.logLevel = levelIndexOf(log);
    const certificates = new TlsFiles(httpTlsOf(settings.http), settings.data_path, log, settings.grpc.tls);
    const http = settings.http.enabled ? await HttpPort.claim(settings.http, log) : null;
    for (const material of certificates.all.values()) http?.secure(material);
    const node = new MetadataOnlyNode(settings, new MetadataLink(handOver, log), log, cells, http, certificates);
    try {
      await node.#metadata.ready();
      node.#serveHttp(settings.data_path, log);
    } catch (error) {
      await node.stop();
      throw error;
    }
    node.#metadata.onFatal = (error) => node.onFatal(error);
    return node;
  }

  private constructor(
    settings: Settings,
    metadata: MetadataLink,
    log: Logger,
    cells: ThreadCells,
    http: HttpPort | null,
    certificates: TlsFiles,
  ) {
    this.#settings = settings;
    this.#answers = answersWithoutShards(metadata, () => this.#about(), settings.storage.remote.url);
    this.certificates = certificates;
    certificates.onChanged = (_tag, material) => this.#http?.secure(material);
    certificates.followPeerFiles((files) => metadata.renew(files));
    certificates.untilPeersApplied = () => metadata.ordersDone();
    let ticks = 0;
    this.#metadata = metadata;
    this.#http = http;
    this.#timer = setInterval(() => {
      cells.logLevel = levelIndexOf(log);
      ticks += 1;
      if (ticks % LOOK_TICKS === 0) certificates.look(Date.now());
    }, LOG_LEVEL_MS);
  }

  get httpAddress(): string {
    return this.#http?.address ?? '';
  }

  /** It has no data to show. */
  dashboardUrl(): string {
    return '';
  }

  get grpcAddress(): string {
    return this.#metadata.grpcAddress;
  }

  connections(): number {
    return 0;
  }

  /** Answers what the catalogue and the node itself know; it has no shards, and no audit log to note changes in. @throws BrokerError. */
  async query(question: NodeQuestion): Promise<object> {
    const definition = await definitionOf(question);
    if (definition?.isAudited && !definition.isAllowedWithoutAuditLog) throw noShards();
    return this.#answers.answer(question);
  }

  onAskOrigins(read: () => SettingOrigins): void {
    this.#origins = read;
  }

  /** It serves no clients: what can be taken over is of the log, which is not its, and of HTTP. */
  async takeSettings(settings: Settings): Promise<void> {
    const { http } = settings;
    const useCertificates = this.certificates.prepare(httpTlsOf(http));
    this.#settings = settings;
    if (this.#served !== null) this.#http = await HttpPort.replace(this.#http, http, this.#served);
    useCertificates();
    for (const material of this.certificates.all.values()) this.#http?.secure(material);
    this.#metadata.takeEncryption(settings);
  }

  /** It has no audit log. */
  noteReload(): void {}

  status(): object {
    const { expiries } = this.certificates;
    return { certificates: expiries, certificateFaults: faultsOfTerms(expiries, Date.now()), metadata: this.#metadata.status, shards: [] };
  }

  async stop(): Promise<void> {
    this.#isServing = false;
    clearInterval(this.#timer);
    await this.#http?.close();
    await this.#metadata.stop();
  }

  #about(): AboutNode {
    const settings = this.#settings;
    const { name, isWell, sentence } = leaderCheck(this.#metadata.status);
    return {
      settings,
      origins: this.#origins(),
      protocols: [],
      bridges: [],
      sources: {},
      encryption: this.#metadata.encryption,
      testSource: () => Promise.reject(noShards()),
      page: () => ({
        ...pageOf(settings, this.certificates.expiries),
        transport: 'none',
        shards: [],
        checks: [{ name, isWell, sentence }],
        listeners: ofOperators(settings, this.grpcAddress, this.httpAddress),
      }),
    };
  }

  /** Metrics, health, and what it knows of the cluster. */
  #serveHttp(dataPath: string, log: Logger): void {
    const isServing = (): boolean => this.#isServing;
    const access: AdminAccess = {
      version: PRODUCT_VERSION,
      get isServing() {
        return isServing();
      },
      checks: () => [{ ...leaderCheck(this.#metadata.status), isNeeded: true }],
      riskOfStopping: () => riskOfStopping(this.#metadata.status, null),
      shardMetrics: () => [],
      transportDrops: () => 0,
      nodeSamples: () => [
        buildInfo('none'),
        ...raftSamples(this.#metadata.status),
        ...certificateSamples(this.certificates.expiries),
        ...processSamples(),
      ],
      groupSamples: async () => [],
      accounts: NO_ACCOUNTS,
      noteSignIn: () => {}, // It has no audit log.
      takeKey: () => false,
      questions: async () => (await import('../operations/operators/answers/all-answers.js')).QUESTIONS,
      events: {
        listen: () => Promise.reject(noShards()),
      },
      ask: (question, ask) => this.query({ verb: 'ask', question, ask }),
    };
    this.#served = { access, dataPath, log };
    this.#http?.serve(this.#served);
    this.#isServing = true;
  }
}

/** It has no copy of the catalogue that it could ask. */
const NO_ACCOUNTS: Accounts = {
  operator: () => null,
  token: () => null,
  tokenOf: () => null,
  signIn: () => Promise.reject(noShards()),
};

/** Questions that need a shard are refused. */
function answersWithoutShards(metadata: MetadataLink, about: () => AboutNode, remoteUrl: string): NodeAnswers {
  const propose: Propose = (commands) => metadata.propose(commands);
  return new NodeAnswers({
    shardCount: 0,
    shape: { groups: 0, groupLanes: 0, lanes: 0 },
    clock: new SystemClock(),
    about,
    propose,
    catalogue: new StreamCatalogue(metadata.catalogue, propose, undefined, () => remoteUrl),
    reader: metadata.catalogue.reader,
    enquiries: new Enquiries({ isServing: () => false, post: () => {} }),
    watch: {
      get alarms(): never {
        throw noShards();
      },
      get traces(): never {
        throw noShards();
      },
      get events(): never {
        throw noShards();
      },
      get numbers(): never {
        throw noShards();
      },
      overview: () => {
        throw noShards();
      },
    },
    dashboardLink: () => {
      throw noShards();
    },
    isJoining: () => metadata.isJoining,
    askCluster: async (question) => {
      const answer = await metadata.ask(question);
      const isForming = question.verb === 'cluster-health' && metadata.isJoining;
      return isForming ? { ...answer, reason: UNDECIDED.reason, isForming } : answer;
    },
  });
}
