import { authorityOf } from '../../base/authority.js';
import { SystemClock } from '../../base/clock.js';
import { BrokerError, describeError } from '../../base/errors.js';
import type { Logger } from '../../base/logger.js';
import { PRODUCT_VERSION } from '../../base/version.js';
import type { Command, CommandOutcome } from '../../metadata/catalogue/commands.js';
import { formerKeysAfter, secretsUnder } from '../../metadata/encryption/former-keys.js';
import type { MqttCall } from '../../metadata/grpc/ports.js';
import type { NodeStatus } from '../../metadata/node-status.js';
import type { EncryptionStatus } from '../../metadata/ports.js';
import type { NodeIdentity } from '../../metadata/store/identity.js';
import { encryptionKeysIn } from '../../settings/encryption-schema.js';
import type { Settings } from '../../settings/schema.js';
import type { ClusterQuestion } from '../cluster/formation/ports.js';
import type { WitnessedChange } from '../core/audit/audited-changes.js';
import { errorOf, faultOf } from '../core/threads/fault.js';
import { SupervisedThread, type ThreadExit } from '../core/threads/supervised-thread.js';
import { ThreadCatalogue } from '../core/threads/thread-catalogue.js';
import type { PeerFiles } from '../core/tls/read-material.js';
import { streamDefaults } from '../operations/operators/stream-catalogue.js';
import type {
  CatalogueSnapshot,
  MetadataHandOver,
  MetadataNotice,
  MetadataOrder,
  MqttWord,
  ProposeAnswer,
} from '../serving/metadata/orders.js';
import { type SpawnMetadata, spawnMetadata } from '../serving/metadata/spawn.js';

/** The thread may need an election or two before it can answer. */
const PROPOSE_MS_MAX = 10_000;
const STOP_MS_MAX = 5000;
/** A thread that died is replaced; what it holds is on the disk. After this many failed starts in a row the node gives up. */
const FAILED_STARTS_MAX = 5;
const RESTART_MS = 500;
/** It reports each second. Silent for this long it hangs: nothing could be changed until it is ended. */
const SILENCE_MS_MAX = 10_000;
const LOOK_MS = 250;

interface Open {
  onAnswer(answer: ProposeAnswer): void;
  onBody(body: object): void;
  onFault(error: BrokerError): void;
}

/** What only the node knows of the hand-over. */
export type MetadataLinkOptions = Omit<MetadataHandOver, 'version' | 'streamDefaults'>;

/** Main's end of the metadata thread: a copy of the catalogue that follows it, and requests with tickets. */
export class MetadataLink {
  readonly catalogue: ThreadCatalogue = new ThreadCatalogue();
  /** Encoded, for other threads, each in order: the whole catalogue, or what changed. */
  onFull: (chunks: readonly Uint8Array[]) => void = () => {};
  onDelta: (bytes: Uint8Array) => void = () => {};
  /** What gRPC asks about MQTT. @throws BrokerError. */
  onMqttCall: (call: MqttCall) => Promise<Uint8Array> = () =>
    Promise.reject(new BrokerError('RMQ-1024', '(this node is still starting or has only the role meta; use a node with the role broker)'));
  /** Waits until the changes that came over gRPC are in force. */
  onConfirm: () => Promise<void> = () => Promise.resolve();
  /** Changes that came by gRPC on this node, with their callers. */
  onChanged: (changes: readonly WitnessedChange[]) => void = () => {};
  /** Called once when the node cannot go on. */
  onFatal: (error: unknown) => void = () => {};
  /** The whole catalogue has come once. */
  hasFull = false;
  status: NodeStatus | null = null;
  /** It is at most a second old. */
  encryption: EncryptionStatus = { keyId: null, plainSecrets: 0, keys: [], fault: null };
  /** Null until the thread serves. It changes when the node joins a cluster or begins anew. */
  identity: NodeIdentity | null = null;
  /** The thread serves, and `identity` may have changed. */
  onServing: () => void = () => {};
  /** A cluster has accepted this node, and `catalogue` is still the one that the node has given up. */
  isJoining = false;
  #grpcPort = 0;
  #handOver: MetadataHandOver;
  readonly #log: Logger;
  readonly #thread: SupervisedThread<MetadataOrder, MetadataNotice>;
  readonly #timer: NodeJS.Timeout;
  readonly #open = new Map<number, Open>();
  readonly #ready: Promise<void>;
  #resolveReady: () => void = () => {};
  #rejectReady: (error: unknown) => void = () => {};
  #ticketLast = 0;
  /** The node was up once. */
  #hasServed = false;
  #isFatal = false;

  constructor(handOver: MetadataLinkOptions, log: Logger, spawn: SpawnMetadata = spawnMetadata, silenceMsMax: number = SILENCE_MS_MAX) {
    this.#handOver = { ...handOver, version: PRODUCT_VERSION, streamDefaults: streamDefaults() };
    this.#log = log;
    this.#thread = new SupervisedThread({
      name: 'metadata',
      what: 'the metadata thread',
      rules: {
        servingSilenceMsMax: silenceMsMax,
        startingSilenceMsMax: Number.POSITIVE_INFINITY, // To load what it has may take its time.
        restartMs: [RESTART_MS],
        stableMs: 0,
      },
      clock: new SystemClock(),
      log,
      spawn: (events) => spawn(this.#handOver, events),
      onNotice: (notice) => this.#onNotice(notice),
      onExit: (exit) => this.#onExit(exit),
    });
    this.#timer = setInterval(() => this.#thread.tick(), LOOK_MS);
    this.#ready = new Promise((resolve, reject) => {
      this.#resolveReady = resolve;
      this.#rejectReady = reject;
    });
    this.#ready.catch(() => {}); // The start of the node looks at it later.
    this.#thread.start();
  }

  /** 0 until the thread serves. */
  get nodeId(): number {
    return this.identity?.nodeId ?? 0;
  }

  /** host:port of the control plane; empty: it is disabled. */
  get grpcAddress(): string {
    return this.#grpcPort === 0 ? '' : authorityOf(this.#handOver.settings.grpc.host, this.#grpcPort);
  }

  /** The catalogue is here and the gRPC port open. @throws BrokerError. */
  ready(): Promise<void> {
    return this.#ready;
  }

  /** @throws BrokerError RMQ-1029 if there is no leader in time, or it is not known whether it was done. */
  async propose(commands: readonly Command[]): Promise<readonly CommandOutcome[]> {
    const answer = await new Promise<ProposeAnswer>((resolve, reject) => {
      const ticket = this.#register({ onAnswer: resolve, onBody: () => {}, onFault: reject });
      this.#thread.post({ kind: 'propose', ticket, commands, deadlineMs: PROPOSE_MS_MAX });
    });
    if (answer.kind === 'applied') return answer.outcomes;
    if (answer.kind === 'invalid') throw new BrokerError('RMQ-1031', `(${answer.why})`);
    throw new BrokerError(
      'RMQ-1029',
      answer.kind === 'unknown' ? '(the change may have been applied; check before you retry)' : `(${answer.kind})`,
    );
  }

  /** @throws BrokerError. */
  ask(question: ClusterQuestion): Promise<object> {
    return new Promise((resolve, reject) => {
      const onBody = (body: object): void => {
        this.isJoining ||= question.verb === 'cluster-join'; // The thread responds before it serves again.
        resolve(body);
      };
      const ticket = this.#register({ onAnswer: () => {}, onBody, onFault: reject });
      this.#thread.post({ kind: 'ask', ticket, question });
    });
  }

  /** @throws BrokerError RMQ-1029. */
  snapshot(isLinearizable = false): Promise<CatalogueSnapshot> {
    return new Promise((resolve, reject) => {
      // Both threads run the same build, so the body has the type that belongs to the order.
      const ticket = this.#register({ onAnswer: () => {}, onBody: (body) => resolve(body as CatalogueSnapshot), onFault: reject });
      this.#thread.post({ kind: 'snapshot', ticket, isLinearizable });
    });
  }

  /** New connections use these certificates. A replacement of the thread gets them too, because the files may be invalid by then. */
  renew(files: PeerFiles): void {
    this.#handOver = { ...this.#handOver, peerFiles: files };
    this.#thread.post({ kind: 'tls', files });
  }

  /** Resolves when the thread has carried out its earlier orders, or has ended. Any request shows that, whatever its response is. */
  async ordersDone(): Promise<void> {
    await this.ask({ verb: 'cluster-members' }).catch(() => {});
  }

  /** Applies the encryption keys of a reload. Those that it removes stay in memory. */
  takeEncryption({ encryption }: Settings): void {
    if (encryption.key === this.#handOver.settings.encryption.key) return;
    const before = encryptionKeysIn(this.#handOver.settings.encryption.key);
    const formerKeys = formerKeysAfter(
      [...before, ...(this.#handOver.formerKeys ?? [])],
      encryptionKeysIn(encryption.key),
      this.encryption,
    );
    for (const key of formerKeys.filter((former) => before.includes(former))) {
      const { id, secrets } = secretsUnder(key, this.encryption);
      if (secrets > 0)
        this.#log.warn(
          'encryption.key-removed',
          `the key ${id} was removed from the settings while stored secrets (${secrets}) use it, and stays in memory; ` +
            'restart only when `robust-ctl secret status` shows no problem, and take a new backup, because earlier ones need that key',
        );
    }
    this.#handOver = { ...this.#handOver, settings: { ...this.#handOver.settings, encryption }, formerKeys };
    this.#thread.post({ kind: 'encryption-key', key: encryption.key, formerKeys });
  }

  /** `onFull` is called with it; a thread that is started again sends it by itself. */
  wantFull(): void {
    this.#thread.post({ kind: 'want-full' });
  }

  /** Leadership goes to another node first, if there is one. */
  async stop(): Promise<void> {
    await this.#thread.stop({ kind: 'stop' }, STOP_MS_MAX);
    clearInterval(this.#timer);
  }

  #register(open: Open): number {
    if (!this.#thread.isRunning) throw new BrokerError('RMQ-1029', '(the metadata thread is restarting)');
    this.#ticketLast += 1;
    this.#open.set(this.#ticketLast, open);
    return this.#ticketLast;
  }

  #onNotice(notice: MetadataNotice): void {
    switch (notice.kind) {
      case 'full':
        this.hasFull = true;
        this.catalogue.load(notice.withSecrets ?? notice.chunks, notice.isConfirmed);
        this.onFull(notice.chunks);
        return;
      case 'delta':
        this.catalogue.apply(notice.withSecrets ?? notice.bytes);
        this.onDelta(notice.bytes);
        return;
      case 'serving':
        this.identity = notice.identity;
        this.#grpcPort = notice.port;
        this.#hasServed = true;
        this.isJoining = false;
        this.#thread.becomeServing();
        this.onServing();
        this.#resolveReady();
        return;
      case 'outcome':
        this.#take(notice.ticket)?.onAnswer(notice.answer);
        return;
      case 'answer':
        this.#take(notice.ticket)?.onBody(notice.body);
        return;
      case 'refusal':
        this.#take(notice.ticket)?.onFault(errorOf(notice.fault));
        return;
      case 'changed':
        this.onChanged(notice.changes);
        return;
      case 'mqtt-call':
        void this.#answerCall(notice.ticket, notice.call);
        return;
      case 'confirm':
        void this.#confirm(notice.ticket);
        return;
      case 'status':
        this.status = notice.status;
        return;
      case 'encryption':
        if (notice.status.fault !== null && notice.status.fault !== this.encryption.fault)
          this.#log.warn('encryption.key-missing', notice.status.fault);
        this.encryption = notice.status;
        return;
      case 'fatal':
        if (!this.#hasServed || notice.fault.code !== 'RMQ-1019') this.#becomeFatal(errorOf(notice.fault));
    }
  }

  async #confirm(ticket: number): Promise<void> {
    const { restarts } = this.#thread;
    await this.onConfirm();
    if (this.#thread.restarts === restarts) this.#thread.post({ kind: 'confirmed', ticket }); // A new thread numbers its tickets from 1.
  }

  async #answerCall(ticket: number, call: MqttCall): Promise<void> {
    const word = await this.onMqttCall(call).then(
      (response): MqttWord => ({ kind: 'answered', response }),
      (error: unknown): MqttWord => {
        if (error instanceof BrokerError) return { kind: 'refused', fault: faultOf(error, error.code) };
        this.#log.error('grpc.failed', 'a call failed: internal error', { method: call.method, error });
        return { kind: 'failed', what: describeError(error) };
      },
    );
    this.#thread.post({ kind: 'mqtt-word', ticket, word });
  }

  #take(ticket: number): Open | undefined {
    const open = this.#open.get(ticket);
    this.#open.delete(ticket);
    return open;
  }

  /** @returns its death, if another takes its place. */
  #onExit({ exitCode, isExpected, lastWords, failedStarts }: ThreadExit): BrokerError | null {
    for (const open of [...this.#open.values()])
      open.onFault(new BrokerError('RMQ-1029', '(the metadata thread exited before it responded)'));
    this.#open.clear();
    if (isExpected || this.#isFatal) return null;
    const error = new BrokerError('RMQ-1027', `(its thread exited with code ${exitCode})`, { cause: lastWords });
    if (this.#hasServed && failedStarts < FAILED_STARTS_MAX) return error;
    this.#becomeFatal(error);
    return null;
  }

  #becomeFatal(error: BrokerError): void {
    this.#isFatal = true;
    this.#rejectReady(error);
    if (this.#hasServed) this.onFatal(error);
  }
}
