import { assert } from '../base/assert.js';
import type { Clock } from '../base/clock.js';
import { BrokerError } from '../base/errors.js';
import type { Logger } from '../base/logger.js';
import { finishInTurns } from '../base/task.js';
import { RaftDriver } from '../raft/driver/driver.js';
import type { DriverLimits } from '../raft/driver/limits.js';
import type { Entry, LogIndex, NodeId } from '../raft/messages.js';
import { BrokerLeases, hasLease } from './broker-leases.js';
import { Catalogue } from './catalogue/catalogue.js';
import type { CommandEnvelope, CommandOutcome } from './catalogue/commands.js';
import type { Delta } from './catalogue/delta.js';
import { isDrawnFrom } from './cluster-id.js';
import { SecretEncryption } from './encryption/secret-encryption.js';
import { withoutEndedPassword } from './ended-passwords.js';
import { faultOfLeaving, takeMembershipStep } from './membership.js';
import { type MemberRow, membersOf, type NodeStatus, statusOf } from './node-status.js';
import type { Refusal } from './peers/frames.js';
import { hasPeerWithoutToken, peerAddresses, refusalOf } from './peers/known-peers.js';
import { type PeerTls, PeerTransport } from './peers/peer-transport.js';
import type { CatalogueReader } from './ports.js';
import { type Migration, Registration, type SelfDescription } from './registration.js';
import { type ProposeAnswer, Requests } from './requests.js';
import type { NodeIdentity } from './store/identity.js';
import type { MetadataStore } from './store/metadata-store.js';
import type { CapturedState, TableRaftStore } from './store/table-raft-store.js';

const TICK_MS = 100;
/** The leader compares the catalogue with Raft's members so often. */
const KEEP_TICKS = 5;
/** How long a node that stops waits for another to lead. */
const HAND_OVER_MS_MAX = 1500;
const ENCRYPTION_STEP_MS_MAX = 5000;
/** Entries of users and rules that one tick copies while their memory is compacted. */
const COMPACTED_PER_TICK = 15_000;

export interface MetadataNodeOptions {
  readonly store: MetadataStore;
  /** Where first voters are, as long as the catalogue does not say. */
  readonly firstPeers: ReadonlyMap<NodeId, string>;
  readonly self: Omit<SelfDescription, 'address'>;
  readonly zone: string;
  readonly migration: Migration;
  /** The addresses of `metadata.peers` by name. They are tried for nodes that do not answer at the catalogue's addresses. */
  readonly namedPeers: ReadonlyMap<string, string>;
  readonly leaseMs: number;
  /** The hash of `token`, as the catalogue would have it. */
  readonly tokenHash: string;
  readonly tls: PeerTls | null;
  /** The cluster's token, or the empty text. */
  readonly token: string;
  readonly limits: DriverLimits;
  readonly votersMax: number;
  readonly drawBelow: (limit: number) => number;
  readonly clock: Clock;
  readonly log: Logger;
}

/**
 * A member of the metadata service: the driver with its log and peers, the catalogue, and the requests of this node's callers. On the metadata
 * thread; everything calls back.
 */
export class MetadataNode {
  readonly requests: Requests;
  readonly encryption: SecretEncryption;
  /** The gRPC server offers its service to peers. */
  readonly peers: PeerTransport;
  /** What each batch changed, in order, from `begin` on. */
  onDelta: (delta: Delta) => void = () => {};
  /** Users and rules have moved to new memory, so the copies of the catalogue must be loaded again. */
  onCompacted: () => void = () => {};
  /** Once. The process ends. */
  onFatal: (error: BrokerError) => void = () => {};
  /** A peer says that this node's lease has ended. That peer may be behind. */
  onRetired: () => void = () => {};
  /** The members that were named when the node last joined, until its copy of the catalogue has caught up. */
  introduced: ReadonlyMap<NodeId, string> = new Map();
  readonly #options: MetadataNodeOptions;
  #identity: NodeIdentity;
  readonly #catalogue: Catalogue;
  /** Known when the port is open; empty: others cannot reach this node. */
  address = '';
  readonly #driver: RaftDriver<readonly CommandOutcome[]>;
  readonly #log: TableRaftStore;
  readonly #registration: Registration;
  readonly #leases: BrokerLeases;
  readonly #timer: NodeJS.Timeout;
  #isTurnWanted = false;
  /** A tick may take a turn while one is scheduled. That must not schedule a second, or they would multiply while work remains. */
  #isTurnScheduled = false;
  #ticks = 0;
  #termChanges = 0;
  #termSeen = 0;
  #appliedTold: LogIndex = 0;
  #isStopped = false;
  #isAdoptingId = false;
  #isRetiring = false;
  #isEncryptionStepPending = false;

  /** The store has an identity. @throws StoreError corrupt. */
  constructor(options: MetadataNodeOptions) {
    const { store, limits, drawBelow, log, clock, tls } = options;
    assert(store.identity !== null, 'a node has an identity');
    this.#options = options;
    this.#identity = store.identity;
    this.#catalogue = new Catalogue({ onDelta: (delta) => this.#onDelta(delta) });
    this.encryption = new SecretEncryption(this.#catalogue, this.#identity.nodeId);
    this.peers = new PeerTransport({
      self: () => this.#identity,
      ownAddress: () => this.address,
      fallbackAddresses: (id) =>
        [this.introduced.get(id), options.namedPeers.get(this.reader.get('node', { id })?.name ?? '')].filter((it) => it !== undefined),
      admit: (hello) => refusalOf(hello, this.#identity, this.#driver.configuration, this.reader, this.introduced),
      onRefused: (peer, refusal) => this.#onRefused(peer, refusal),
      onMessages: (_from, messages) => this.#driver.receive(messages),
      onChunk: (from, chunk) => this.#driver.onChunk(from, chunk),
      onChunkAnswer: (from, answer) => this.#driver.onChunkAnswer(from, answer),
      onUnreachable: (peer) => this.#driver.onUnreachable(peer),
      onForward: (_from, bytes, answer) => this.requests.onForwarded(bytes, answer),
      tls,
      token: options.token,
      // A catalogue that is being replayed may show the versions from before an upgrade.
      demandsToken: () => tls !== null || this.isReplaying || !hasPeerWithoutToken(this.#identity.nodeId, this.reader),
      clock,
      drawBelow,
      log,
    });
    this.#log = store.openLog();
    this.#driver = new RaftDriver({
      id: this.#identity.nodeId,
      store: this.#log,
      transport: this.peers,
      machine: this.#catalogue,
      limits,
      drawBelow,
      report: {
        info: (sentence, fields) => log.debug('raft', sentence, fields),
        warn: (sentence, fields) => log.warn('raft', sentence, fields),
      },
    });
    this.requests = new Requests(clock, this.#driver, this.peers);
    this.#driver.onWork = () => this.#wantTurn();
    this.#driver.onFatal = (error) => this.onFatal(new BrokerError('RMQ-1027', `(${error.message})`, { cause: error }));
    this.#driver.onLeader = (leader, term) => this.#onLeader(leader, term);
    this.#registration = new Registration(this, options.zone, options.migration, log);
    this.#leases = new BrokerLeases(options.leaseMs, (node) => !this.#canRejoin || this.#isReachable(node));
    this.#timer = setInterval(() => this.#onTick(), TICK_MS);
  }

  /** What the catalogue is told. */
  get self(): SelfDescription {
    return { ...this.#options.self, address: this.address };
  }

  get identity(): NodeIdentity {
    return this.#identity;
  }

  get reader(): CatalogueReader {
    return this.#catalogue.reader;
  }

  get catalogue(): Catalogue {
    return this.#catalogue;
  }

  get isLeader(): boolean {
    return this.#driver.isLeader;
  }

  /** 0: nobody does, or it is not known. */
  get leader(): NodeId {
    return this.#driver.leader;
  }

  /** The catalogue is still older than it was before this node started. */
  get isReplaying(): boolean {
    return this.#driver.isReplaying;
  }

  /** The only voter of its cluster. */
  get isAlone(): boolean {
    const { voters, votersOutgoing } = this.#driver.configuration;
    return voters.length === 1 && voters[0] === this.#identity.nodeId && votersOutgoing.length === 0;
  }

  /** As a leader: all that was committed before it led is applied. */
  get hasCommittedOwnTerm(): boolean {
    return this.#driver.isLeader && this.#driver.appliedTerm === this.#driver.term;
  }

  /** Whether this node is a broker without state, as far as its own catalogue says. */
  get hasLease(): boolean {
    const own = this.reader.get('node', { id: this.#identity.nodeId });
    return own?.uuid === this.#identity.uuid && this.#canRejoin && hasLease(own, this.#driver.configuration.voters);
  }

  /** Whether the leader has admitted this process. For the leader itself, any member counts. */
  get isAdmitted(): boolean {
    const { voters, learners } = this.#driver.configuration;
    return (this.isLeader ? [...voters, ...learners] : [this.leader]).some((id) => this.peers.isConnected(id));
  }

  /** Joining needs the token with which the cluster was formed. If the nodes have another one now, no lease may end. */
  get #canRejoin(): boolean {
    return this.#options.tokenHash !== '' && this.#options.tokenHash === this.reader.get('cluster', {})?.tokenHash;
  }

  /** A first voter replaces its founding id by the id that the first leader drew. @returns true until that is stored. */
  maybeAdoptClusterId(): boolean {
    const clusterId = this.reader.get('cluster', {})?.id ?? '';
    if (!isDrawnFrom(clusterId, this.#identity.clusterId)) return false;
    if (this.#isAdoptingId) return true;
    this.#isAdoptingId = true;
    const identity = { ...this.#identity, clusterId };
    this.#options.store.replaceIdentity(identity).then(
      () => {
        this.#identity = identity;
      },
      (error: Error) => this.onFatal(new BrokerError('RMQ-1027', `(${error.message})`, { cause: error })),
    );
    return true;
  }

  /** Decodes the stored snapshot in short turns, which `start` would otherwise do in one. @throws Error if the snapshot is no state. */
  async preload(): Promise<void> {
    const chunks = this.#driver.storedChunks();
    if (chunks !== null) await finishInTurns(this.#catalogue.preload(chunks));
  }

  start(): void {
    this.#driver.start();
    if (this.isAlone) this.#driver.campaign();
    this.#updatePeers();
  }

  propose(envelopes: readonly CommandEnvelope[], deadlineMs: number, done: (answer: ProposeAnswer) => void): void {
    const command = this.encryption.keyCommandFor(envelopes);
    if (command === null) this.#encryptAndPropose(envelopes, deadlineMs, done);
    else
      this.requests.propose([{ command, requestId: null }], deadlineMs, ({ kind }) => {
        if (this.encryption.keyCommandFor(envelopes) === null) this.#encryptAndPropose(envelopes, deadlineMs, done);
        else done({ kind: kind === 'busy' ? 'busy' : 'no-leader' });
      });
  }

  #encryptAndPropose(envelopes: readonly CommandEnvelope[], deadlineMs: number, done: (answer: ProposeAnswer) => void): void {
    const nowMs = this.#options.clock.nowMs();
    const encrypted = this.encryption.encrypt(envelopes.map((envelope) => withoutEndedPassword(envelope, nowMs)));
    if (typeof encrypted === 'string') done({ kind: 'invalid', why: encrypted });
    else this.requests.propose(encrypted, deadlineMs, done);
  }

  status(): NodeStatus {
    return statusOf(this.#driver, this.#identity, this.reader.revision, this.#termChanges);
  }

  members(): readonly MemberRow[] {
    return membersOf(this.#driver, this.reader, this.#identity.nodeId);
  }

  /**
   * All that this node knows, once it has stopped: also what is in its log and not known to be committed, for of two nodes the other one may have
   * acknowledged it.
   */
  captureAll(): CapturedState {
    assert(this.#isStopped, 'nothing is applied any more');
    let { appliedIndex: index, term } = this.#driver;
    for (let entries = this.#entriesFrom(index + 1); entries.length > 0; entries = this.#entriesFrom(index + 1))
      for (const entry of entries) {
        if (entry.type === 'normal') this.#catalogue.apply(entry);
        index = entry.index;
        term = Math.max(term, entry.term);
      }
    return { index, term, chunks: [...this.#catalogue.capture()].map((chunk) => chunk.slice()) };
  }

  #entriesFrom(index: LogIndex): readonly Entry[] {
    return index > this.#log.lastIndex ? [] : (this.#log.entries(index, this.#log.lastIndex + 1, Number.POSITIVE_INFINITY) ?? []);
  }

  /** Why the node may not leave, in words. */
  faultOfLeaving(node: NodeId): string | null {
    return faultOfLeaving(node, this.#driver.configuration, (id) => this.#isReachable(id));
  }

  #isReachable(node: NodeId): boolean {
    return node === this.#identity.nodeId || this.peers.isConnected(node) || this.peers.acceptor.guestOf(node)?.isAlive === true;
  }

  /** Others lead, if there are others. */
  async stop(): Promise<void> {
    if (this.#isStopped) return;
    this.#isStopped = true;
    await this.#handOver();
    clearInterval(this.#timer);
    this.#driver.stop();
    this.requests.close();
    this.peers.close();
  }

  async #handOver(): Promise<void> {
    const { node } = this.#driver;
    if (node === null || !this.#driver.isLeader) return;
    const { members, configuration, id } = node.status();
    const able = members.filter(
      ({ node: other, isRecentlyActive }) => other !== id && isRecentlyActive && configuration.voters.includes(other),
    );
    const [next] = able.sort((a, b) => b.match - a.match);
    if (next === undefined) return;
    this.#driver.transferLeadership(next.node);
    const endMs = this.#options.clock.monotonicMs() + HAND_OVER_MS_MAX;
    while (this.#driver.isLeader && this.#options.clock.monotonicMs() < endMs) await new Promise((resolve) => setTimeout(resolve, 10));
  }

  #wantTurn(): void {
    if (this.#isTurnWanted) return;
    this.#isTurnWanted = true;
    if (this.#isTurnScheduled) return;
    this.#isTurnScheduled = true;
    // After all sockets of this turn of the loop: what they brought is done together.
    setImmediate(() => {
      this.#isTurnScheduled = false;
      this.#turn();
    });
  }

  #turn(): void {
    this.#isTurnWanted = false;
    this.requests.flush();
    this.#driver.turn();
    this.#tellApplied();
  }

  #tellApplied(): void {
    const applied = this.#driver.appliedIndex;
    if (applied === this.#appliedTold) return;
    this.#appliedTold = applied;
    this.requests.onApplied(applied);
  }

  #onTick(): void {
    // The tick takes its turn at once, which saves an idle node a pass of the event loop.
    this.#isTurnWanted = true;
    this.#driver.tick();
    this.requests.onTick();
    this.#turn();
    this.#ticks += 1;
    if (this.#isStopped) return;
    if (this.#catalogue.compactSome(COMPACTED_PER_TICK)) this.onCompacted();
    if (this.isReplaying) return;
    this.#registration.takeStep();
    const isDue = this.#ticks % KEEP_TICKS === 0;
    // Each retirement takes two steps, and an autoscaler can stop many brokers at once.
    if (this.hasCommittedOwnTerm && (isDue || this.#isRetiring)) this.#keepMembers(isDue ? KEEP_TICKS * TICK_MS : 0);
    if (!isDue) return;
    this.#updatePeers();
    if (this.leader !== 0 && this.#catalogue.isReporting) this.takeEncryptionStep();
  }

  #keepMembers(passedMs: number): void {
    const { votersMax, log } = this.#options;
    const expired = this.#leases.advance(this.reader, this.#driver.configuration.voters, passedMs);
    this.#isRetiring = expired.length > 0;
    takeMembershipStep(this, this.#driver, { votersMax, expired, isReachable: (id) => this.#isReachable(id) }, log);
  }

  /** See `Registration.takeStep`. */
  takeRegistrationStep(): boolean {
    return this.#registration.takeStep();
  }

  /** Proposes what encryption needs next. A step that fails is computed again later. @returns true while a step is in flight. */
  takeEncryptionStep(): boolean {
    if (this.#isEncryptionStepPending) return true;
    const envelopes = this.encryption.nextCommands(this.hasCommittedOwnTerm).map((command) => ({ command, requestId: null }));
    if (envelopes.length === 0) return false;
    this.#isEncryptionStepPending = true;
    this.requests.propose(envelopes, ENCRYPTION_STEP_MS_MAX, () => {
      this.#isEncryptionStepPending = false;
    });
    return true;
  }

  #onLeader(leader: NodeId, term: number): void {
    if (term !== this.#termSeen) this.#termChanges += 1;
    this.#termSeen = term;
    this.#leases.reset();
    const isSelf = leader === this.#identity.nodeId;
    this.#options.log.info(
      'metadata.leader',
      leader === 0 ? 'no leader elected' : isSelf ? 'this node is the leader' : 'another node is the leader',
      {
        leader,
        term: this.#driver.term,
      },
    );
    if (leader !== 0) setImmediate(() => this.requests.onLeader()); // Not within the driver's turn.
  }

  #onDelta(delta: Delta): void {
    this.encryption.onDelta(delta);
    this.onDelta(delta);
  }

  #updatePeers(): void {
    const { nodeId } = this.#identity;
    const known = peerAddresses(nodeId, this.#driver.configuration, this.reader, this.#options.firstPeers);
    this.peers.setPeers(new Map([...this.introduced, ...known].filter(([id]) => id !== nodeId)));
  }

  /**
   * Who this node was is over when the cluster says so. A peer that is behind may not know this node yet, and one of another cluster has nothing to say:
   * it only has the address of somebody who was here.
   */
  #onRefused(peer: NodeId, refusal: Refusal): void {
    if (this.#isStopped) return;
    if (refusal.code === 'retired' || (refusal.code === 'identity' && this.hasLease)) {
      this.onRetired();
      return;
    }
    this.#options.log.warn('metadata.refused', 'another node refused the connection from this node', {
      peer,
      code: refusal.code,
      text: refusal.text,
    });
    // Of two processes with the same data directory, the one that the leader has admitted stays.
    const isClone = refusal.code === 'duplicate' && !this.isAdmitted;
    if (isClone || refusal.code === 'identity' || refusal.code === 'removed')
      this.onFatal(new BrokerError('RMQ-1028', `(node ${peer}: ${refusal.text})`));
  }
}
