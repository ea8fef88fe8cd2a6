import { randomUUID } from 'node:crypto';
import { BrokerError } from '../../../base/errors.js';
import { CATCH_ALL } from '../../../broker/topics/streams/definition.js';
import { isRetired } from '../../../metadata/catalogue/apply-nodes.js';
import type { Command, CommandEnvelope } from '../../../metadata/catalogue/commands.js';
import type { Delta } from '../../../metadata/catalogue/delta.js';
import { TENANT_DEFAULT } from '../../../metadata/catalogue/resources.js';
import { faultOfVersion } from '../../../metadata/feature-level.js';
import type { MetadataNode } from '../../../metadata/metadata-node.js';
import { NodeAccess } from '../../../metadata/node-access.js';
import { encryptionKeysIn } from '../../../settings/encryption-schema.js';
import { CLUSTER_TOKEN_STEP } from '../../../settings/peers.js';
import type { ClusterQuestion } from '../../cluster/formation/ports.js';
import { keepJoinToken, withJoinToken } from '../../core/data-directory/join-token.js';
import { collectSoon } from '../../core/threads/collector.js';
import { faultOf } from '../../core/threads/fault.js';
import { deltaNotice, fullNotice } from './catalogue-notices.js';
import { catchUp, snapshotOf } from './catalogue-snapshot.js';
import { answerCluster } from './cluster-answers.js';
import { Confirmations } from './confirmations.js';
import { addressOf, type GrpcPort, openGrpcPort } from './grpc-port.js';
import { askToJoin, faultOfGoingOnAlone, faultOfJoining, type Joined } from './joining.js';
import { KeyFileKeeper } from './key-file-keeper.js';
import type { MetadataHandOver, MetadataNotice, MetadataOrder } from './orders.js';
import { OutsideCalls } from './outside-calls.js';
import { OwnLease } from './own-lease.js';
import { buildNode, firstPeersOf, type MetadataParts, openMetadata, peerTlsOf } from './parts.js';
import { adoptionOfToken, foundingCommands } from './start-commands.js';
import { TenantClears } from './tenant-clears.js';
import { WitnessedAccess } from './witnessed-access.js';

const STATUS_MS = 1000;
const LOOK_MS = 10;
const FIRST_COMMANDS_MS_MAX = 10_000;
/** A node that has a copy of the catalogue waits this long for a leader, then serves with what it has. */
const STALE_MS_MAX = 5000;
const CONFIRM_RETRY_MS = 200;
/** A node that waits for others says so each so often. */
const WAIT_NOTE_MS = 5000;
/** A start waits this long for space on its disk. */
const FULL_MS_MAX = 5000;

/** The metadata thread: its node, its gRPC port, and what main wants of them. */
export class MetadataHost {
  readonly #handOver: MetadataHandOver;
  readonly #post: (notice: MetadataNotice) => void;
  readonly #parts: MetadataParts;
  readonly #grpc: GrpcPort;
  readonly #calls: OutsideCalls;
  readonly #confirmations: Confirmations;
  readonly #timer: NodeJS.Timeout;
  readonly #access: NodeAccess;
  readonly #keyFile: KeyFileKeeper;
  #node: MetadataNode;
  #lease: OwnLease | null = null;
  #encryptionKeys: readonly string[];
  #formerKeys: readonly string[];
  #isStopping = false;
  /** True until main has heard the new id of a broker that has joined again. Its proposals may name the former id. */
  #isChangingId = false;
  /** See `ThreadCatalogue.isConfirmed`. */
  #isConfirmed = false;
  /** The shape of the hand-over is then that of a journal which is set aside. */
  #hasJoined: boolean;

  /** Opens files and port. Main hears `serving` when the catalogue is there. */
  static async open(handOver: MetadataHandOver, post: (notice: MetadataNotice) => void): Promise<MetadataHost> {
    try {
      const parts = await openMetadata(handOver, post);
      const access = new NodeAccess(buildNode(parts, handOver, parts.joinedPeers ?? firstPeersOf(handOver.settings.metadata)));
      await access.node.preload();
      const calls = new OutsideCalls(post);
      const confirmations = new Confirmations(access, post);
      const isAudited = handOver.settings.roles.some((role) => role !== 'meta'); // Others have no audit log. Whether it is written now main knows.
      const witnessed = new WitnessedAccess(
        access,
        parts.clusterClock,
        isAudited ? (changes) => post({ kind: 'changed', changes }) : null,
        handOver.settings.storage.remote.url,
        new TenantClears(access, confirmations, (requestId) => access.node.catalogue.hasAnswered(requestId)),
      );
      const grpc = await openGrpcPort(handOver, parts.tls, { access: witnessed, peerExchange: access.peerExchange, mqtt: calls }, parts);
      const host = new MetadataHost(handOver, post, parts, access, grpc, calls, confirmations);
      host.#begin();
      return host;
    } catch (error) {
      post({ kind: 'fatal', fault: faultOf(error, 'RMQ-1027') });
      throw error;
    }
  }

  private constructor(
    handOver: MetadataHandOver,
    post: (notice: MetadataNotice) => void,
    parts: MetadataParts,
    access: NodeAccess,
    grpc: GrpcPort,
    calls: OutsideCalls,
    confirmations: Confirmations,
  ) {
    this.#handOver = handOver;
    this.#post = post;
    this.#parts = parts;
    this.#hasJoined = parts.joinedPeers !== null;
    this.#grpc = grpc;
    this.#calls = calls;
    this.#confirmations = confirmations;
    this.#access = access;
    this.#node = access.node;
    this.#encryptionKeys = encryptionKeysIn(handOver.settings.encryption.key);
    this.#formerKeys = handOver.formerKeys ?? [];
    this.#keyFile = new KeyFileKeeper(handOver.settings.data_path, parts.log);
    this.#take(access.node, parts.joinedPeers);
    this.#timer = setInterval(() => {
      if (this.#node.catalogue.isReporting && this.#keyFile.update(this.#node)) this.#postFull();
      this.#postStatus();
      this.#lease?.tick();
    }, STATUS_MS);
  }

  onOrder(order: MetadataOrder): void {
    switch (order.kind) {
      case 'propose':
        this.#propose(order.ticket, order.commands, order.deadlineMs);
        return;
      case 'ask':
        void this.#answer(order.ticket, this.#answerTo(order.question));
        return;
      case 'snapshot':
        void this.#answer(order.ticket, this.#snapshot(order.isLinearizable));
        return;
      case 'mqtt-word':
        this.#calls.onWord(order.ticket, order.word);
        return;
      case 'confirmed':
        this.#confirmations.onConfirmed(order.ticket);
        return;
      case 'tls':
        this.#parts.tls = peerTlsOf(order.files);
        this.#grpc.renew(this.#parts.tls);
        this.#node.peers.renew(this.#parts.tls);
        return;
      case 'encryption-key':
        this.#encryptionKeys = encryptionKeysIn(order.key);
        this.#formerKeys = order.formerKeys;
        this.#node.encryption.setKeys(this.#encryptionKeys, this.#formerKeys);
        if (this.#node.catalogue.isReporting) this.#postFull();
        return;
      case 'want-full':
        this.#postFull();
        return;
      case 'stop':
        void this.#stop();
    }
  }

  #take(node: MetadataNode, introduced: Joined['peers'] | null = null): void {
    this.#lease?.close();
    this.#lease = new OwnLease(node, this.#parts, this.#handOver.settings);
    this.#lease.onNewId = (joined) => void this.#changeId(joined);
    node.introduced = introduced ?? new Map();
    this.#node = node;
    this.#access.node = node;
    node.encryption.setKeys(this.#encryptionKeys, this.#formerKeys);
    node.encryption.setFileKeys(this.#keyFile.keys);
    node.address = addressOf(this.#handOver.settings, this.#grpc);
    node.onFatal = (error) => this.#post({ kind: 'fatal', fault: faultOf(error, 'RMQ-1027') });
    node.onDelta = (delta) => this.#onDelta(delta);
    node.onCompacted = () => this.#onMemoryReplaced();
  }

  /** Nothing is told to main before the catalogue is what a broker can work with. */
  #begin(): void {
    const node = this.#node;
    const { clock, log, store } = this.#parts;
    let startedMs = clock.monotonicMs();
    let isFounding = false;
    let isRefused = false;
    let notedMs = startedMs;
    const hasToken = withJoinToken(this.#handOver.settings).metadata.token !== '';
    node.start();
    const look = (): void => {
      if (this.#isStopping || node !== this.#node) return;
      if (node.isReplaying) {
        startedMs = clock.monotonicMs();
        setTimeout(look, LOOK_MS);
        return;
      }
      if (!hasToken && this.#refusesMembers()) return;
      const waitedMs = clock.monotonicMs() - startedMs;
      // A single node lacks a leader only because its disk is full, and then it refuses to start below.
      const mayServeStale = waitedMs > STALE_MS_MAX && !(node.isAlone && store.queue.isFull) && !node.peers.isContested;
      this.#lease?.tick();
      if (this.#isComplete && (mayServeStale || (node.leader !== 0 && !this.#lease?.isInDoubt && !this.#awaitsUpgrade()))) {
        this.#adoptToken();
        this.#serve();
        return;
      }
      // Only a leader that has applied all that was ever committed knows that there is nothing.
      const cluster = node.reader.get('cluster', {});
      if (!node.maybeAdoptClusterId() && node.hasCommittedOwnTerm && !isFounding && cluster?.id !== node.identity.clusterId) {
        isFounding = true;
        this.#found(foundingCommands(node, this.#handOver), () => {
          isFounding = false;
        });
      }
      // A member that has the catalogue starts with it, because it can serve reads and free space.
      if (store.queue.isFull && (node.isAlone || !this.#isComplete)) {
        // The operator hears why, and not that it waits for others.
        if (waitedMs > FULL_MS_MAX && !isRefused) this.#refuseToStart();
        isRefused ||= waitedMs > FULL_MS_MAX;
      } else if (clock.monotonicMs() - notedMs >= WAIT_NOTE_MS) {
        notedMs = clock.monotonicMs();
        const { voters } = node.status();
        log.info('metadata.waiting', 'waiting for the other nodes of the cluster', { leader: node.leader, voters: voters.length });
      }
      setTimeout(look, LOOK_MS);
    };
    look();
  }

  /**
   * The node's version and the migration come first, so that a single node serves with all its features. The key comes before the first
   * secret, and the plain secrets of older data are encrypted before a backup can copy them.
   */
  #awaitsUpgrade(): boolean {
    return !this.#parts.store.queue.isFull && (this.#node.takeRegistrationStep() || this.#node.takeEncryptionStep());
  }

  /** Heard only by a main that waits for its first start: a node that serves waits for room. */
  #refuseToStart(): void {
    const error = new BrokerError('RMQ-1019', `(${this.#handOver.settings.data_path}: not enough disk space to start)`, {
      cure: 'Free disk space',
    });
    this.#post({ kind: 'fatal', fault: faultOf(error, 'RMQ-1019') });
  }

  /** A node without the cluster's token admits no other node, so it would wait for its members forever. */
  #refusesMembers(): boolean {
    const { voters, learners } = this.#node.status();
    if (voters.length + learners.length < 2) return false;
    const error = new BrokerError('RMQ-1002', `(metadata.token: ${CLUSTER_TOKEN_STEP})`);
    this.#post({ kind: 'fatal', fault: faultOf(error, 'RMQ-1002') });
    return true;
  }

  /** The catalogue knows this node, and the streams that every broker needs. A leader also has applied all that was committed before it led. */
  get #isComplete(): boolean {
    const { reader, identity } = this.#node;
    const own = reader.get('node', { id: identity.nodeId });
    if (own?.uuid !== identity.uuid || isRetired(own)) return false; // Its disk is its own from then on.
    if (reader.get('cluster', {})?.id !== identity.clusterId || reader.get('stream', { tenant: TENANT_DEFAULT, name: CATCH_ALL }) === null)
      return false;
    return !this.#node.isLeader || this.#node.hasCommittedOwnTerm;
  }

  /** If the disk is full, the next start tries again. */
  #adoptToken(): void {
    const command = adoptionOfToken(this.#node, this.#handOver.settings.metadata.token);
    if (command !== null) this.#node.propose([plainEnvelope(command)], FIRST_COMMANDS_MS_MAX, () => {});
  }

  #found(commands: readonly Command[], over: () => void): void {
    this.#node.propose(commands.map(plainEnvelope), FIRST_COMMANDS_MS_MAX, (answer) => {
      over();
      if (answer.kind !== 'applied') return; // The next leader does it.
      const refused = answer.result.find((outcome) => !outcome.isOk);
      if (refused?.isOk !== false) return;
      this.#post({
        kind: 'fatal',
        fault: faultOf(new BrokerError('RMQ-1027', `(the initial metadata was refused: ${refused.detail})`), 'RMQ-1027'),
      });
    });
  }

  #serve(): void {
    const { reader } = this.#node;
    if (this.#refusesLevel()) return;
    this.#node.catalogue.isReporting = true;
    this.#keyFile.update(this.#node);
    // Watchers of the node that this one was before begin again.
    this.#access.onDelta({ type: 'reset', revision: reader.revision, index: reader.index });
    this.#tellShape();
    this.#isConfirmed = this.#node.hasCommittedOwnTerm || this.#node.isAlone;
    this.#postFull();
    this.#grpc.beginServing();
    this.#isChangingId = false;
    this.#post({ kind: 'serving', identity: this.#node.identity, port: this.#grpc.port });
    if (!this.#isConfirmed) this.#confirm(this.#node);
  }

  /** Repeats a linearizable read until it succeeds. The catalogue then has all changes that this node missed while it was down. */
  #confirm(node: MetadataNode): void {
    if (this.#isStopping || node !== this.#node) return;
    node.requests.read(STALE_MS_MAX, ({ kind }) => {
      if (kind !== 'fresh') setTimeout(() => this.#confirm(node), CONFIRM_RETRY_MS);
      else {
        this.#isConfirmed = true;
        this.#postFull();
      }
    });
  }

  /** A build that cannot do the feature level of its cluster ends, before it writes or sends what the others would misread. */
  #refusesLevel(): boolean {
    const fault = faultOfVersion(this.#node.reader, this.#handOver.version);
    if (fault === null) return false;
    const error = new BrokerError('RMQ-1028', `(${fault})`, { cure: 'Start this node with the version that the other nodes run' });
    this.#post({ kind: 'fatal', fault: faultOf(error, 'RMQ-1028') });
    return true;
  }

  /** Others see what groups of the journal are here. If it does not arrive, the next start tells it. */
  #tellShape(): void {
    const { shape } = this.#handOver;
    if (shape === null || this.#hasJoined) return;
    const node = this.#node.identity.nodeId;
    const known = this.#node.reader.get('shape', { node });
    if (known?.groups === shape.groups && known.groupLanes === shape.groupLanes && known.lanes === shape.lanes) return;
    this.#node.propose([plainEnvelope({ kind: 'put-shape', value: { node, ...shape }, expected: null })], FIRST_COMMANDS_MS_MAX, () => {});
  }

  #postFull(): void {
    this.#post(fullNotice(this.#node, this.#isConfirmed));
    this.#post({ kind: 'encryption', status: this.#node.encryption.status() });
  }

  #postStatus(): void {
    this.#post({ kind: 'status', status: this.#node.status() });
    if (this.#node.catalogue.isReporting) this.#post({ kind: 'encryption', status: this.#node.encryption.status() });
  }

  #onDelta(delta: Delta): void {
    if (this.#refusesLevel()) return;
    this.#access.onDelta(delta);
    if (delta.type === 'reset') this.#onMemoryReplaced();
    else this.#post(deltaNotice(this.#node, delta));
  }

  /** Users and rules are in new shared memory, after a snapshot of the leader or a compaction. */
  #onMemoryReplaced(): void {
    if (this.#node.catalogue.isReporting) this.#postFull();
    collectSoon();
  }

  #propose(ticket: number, commands: readonly Command[], deadlineMs: number): void {
    if (this.#isChangingId) {
      this.#post({ kind: 'outcome', ticket, answer: { kind: 'no-leader' } });
      return;
    }
    this.#node.propose(commands.map(plainEnvelope), deadlineMs, (answer) => {
      const told = answer.kind === 'applied' ? { kind: 'applied' as const, outcomes: answer.result } : answer;
      this.#post({ kind: 'outcome', ticket, answer: told });
    });
  }

  async #answer(ticket: number, body: Promise<object>): Promise<void> {
    try {
      this.#post({ kind: 'answer', ticket, body: await body });
    } catch (error) {
      if (!(error instanceof BrokerError)) throw error;
      this.#post({ kind: 'refusal', ticket, fault: faultOf(error, 'RMQ-1034') });
    }
  }

  async #snapshot(isLinearizable: boolean): Promise<object> {
    if (isLinearizable) await catchUp(this.#access);
    return await snapshotOf(this.#node.catalogue);
  }

  async #answerTo(question: ClusterQuestion): Promise<object> {
    if (question.verb === 'cluster-join') return await this.#join(question);
    if (question.verb === 'cluster-begin-anew') return await this.#goOnAlone(question.hasLostLanes === true);
    return await answerCluster(this.#access, question);
  }

  /** The other nodes are lost: this node takes what it knows into a cluster of its own. If one of them comes back, it is refused. */
  async #goOnAlone(hasLostLanes: boolean): Promise<object> {
    const fault = faultOfGoingOnAlone(this.#node, hasLostLanes);
    if (fault !== null) throw new BrokerError('RMQ-1034', `(${fault})`);
    const { nodeId, uuid } = this.#node.identity;
    const identity = { clusterId: randomUUID(), nodeId, uuid };
    await this.#node.stop();
    await this.#parts.store.foundAnew({ kind: 'goes-on-alone', identity, state: this.#node.captureAll() });
    this.#take(buildNode(this.#parts, this.#handOver, new Map()));
    this.#begin();
    return { text: `this node is now the only member of cluster ${identity.clusterId}; other nodes can join it` };
  }

  /** This node's own metadata go; it gets those of the cluster. */
  async #join(question: Extract<ClusterQuestion, { readonly verb: 'cluster-join' }>): Promise<object> {
    const { address, token, holdings = '', discardsMessages } = question;
    const { settings, version } = this.#handOver;
    const fault = faultOfJoining(this.#node, holdings !== '');
    if (fault !== null) throw new BrokerError('RMQ-1034', `(${fault})`);
    if (holdings !== '' && discardsMessages !== true)
      throw new BrokerError('RMQ-1034', `(this node has ${holdings}, which it cannot bring into the cluster)`, {
        cure: 'Let the other nodes join this one instead, or pass --discard-messages to set its journal aside',
      });
    const self = { name: settings.node.id, address: this.#node.address, roles: settings.roles, version };
    const ownToken = settings.metadata.token;
    const ownClusterId = this.#node.identity.clusterId;
    const { tls, clock } = this.#parts;
    const joined = await askToJoin({ address, token, ownToken, self, ownClusterId, uuid: randomUUID(), tls, clock });
    this.#hasJoined = true;
    if (ownToken === '') keepJoinToken(settings.data_path, token);
    this.#grpc.replaceToken(token);
    await this.#node.stop();
    await this.#parts.store.foundAnew({ kind: 'joins', identity: joined.identity });
    this.#take(buildNode(this.#parts, this.#handOver, joined.peers), joined.peers);
    this.#begin();
    return {
      text: `joined cluster ${joined.identity.clusterId} as node ${joined.identity.nodeId}; it becomes a voter as soon as it has caught up`,
    };
  }

  /** The log stays, because it is that of the same cluster, and a broker without state has never voted. */
  async #changeId({ identity, peers }: Joined): Promise<void> {
    this.#isChangingId = true;
    this.#parts.log.info('metadata.joined', 'the lease of this broker had ended, and it has joined again', { id: identity.nodeId });
    await this.#node.stop();
    await this.#parts.store.replaceIdentity(identity);
    if (this.#isStopping) return;
    this.#take(buildNode(this.#parts, this.#handOver, peers), peers);
    this.#begin();
  }

  async #stop(): Promise<void> {
    if (this.#isStopping) return;
    this.#isStopping = true;
    clearInterval(this.#timer);
    await this.#lease?.giveUp();
    await this.#node.stop();
    await this.#grpc.close();
    await this.#parts.store.close();
    this.#post({ kind: 'stopped' });
    process.exit(0);
  }
}

/** What this node says of itself needs no protection against being said twice. */
function plainEnvelope(command: Command): CommandEnvelope {
  return { command, requestId: null };
}
