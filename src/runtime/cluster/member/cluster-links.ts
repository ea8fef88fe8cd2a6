import { BufferPool } from '../../../base/buffer-pool.js';
import { isClusterFront } from '../../../base/shard-numbers.js';
import type { ShardId } from '../../../broker/core/model.js';
import {
  APPEND_TICKET,
  longAt,
  PUSH_LOG_GROUP,
  RUN_COUNT,
  RUN_LENGTH,
  RUN_ORDER,
  RUN_WORDS,
  RunRows,
} from '../../../broker/topics/messages/run-rows.js';
import type { PeerMessage } from '../../../broker/topics/peer-messages.js';
import { NOT_LOGGED } from '../../../broker/topics/ports.js';
import { APPENDED, type Appended } from '../../../broker/topics/publish/appended.js';
import { hasLane, type LaneLayout, laneNumbersOf } from '../../../journal/placement.js';
import type { NodeId } from '../../../raft/messages.js';
import type { SpaceId } from '../../../transport/ports.js';
import { WireViolation } from '../../../wire/violation.js';
import { AnswerRanges, RANGE_TICKETS_MAX, RANGE_WORDS } from '../../core/links/answer-ranges.js';
import { decodeControl, encodeControl, isBulk } from '../../core/links/envelope.js';
import { endOfRows, firstRowOf, piecesOfRun, placeRows } from '../../core/links/frames-batch.js';
import type { Spaces } from '../../core/links/inbound-link.js';
import type { LinkLimits } from '../../core/links/outbound-link.js';
import type { ShardLinks } from '../../core/links/ports.js';
import type { Channel } from './channel.js';
import type { ShardAddress } from './directory.js';
import { FRAME, type Frame, type FrameHead } from './frames.js';
import { BATCHED_RUN_BYTES_MAX, RunBatches } from './run-batches.js';

/** Publishers are held back while so much waits on the way to a thread, until it is half as much. */
const CONGESTED_BYTES = 8 * 1024 * 1024;

export interface ClusterLinksOptions {
  readonly self: ShardId;
  readonly incarnation: number;
  readonly layout: LaneLayout;
  readonly channel: Channel;
  /** The shards that can be reached at the start. */
  readonly shards: ReadonlyMap<ShardId, ShardAddress>;
  readonly limits: LinkLimits;
}

interface Peer {
  readonly address: ShardAddress;
  /** Answers to its appends that wait for the end of the turn. */
  readonly answers: AnswerRanges;
  /** It has heard that runs were dropped, and no answer since that makes a session expect pushes. */
  knowsOfDrops: boolean;
}

interface HeldFrame {
  readonly node: NodeId;
  readonly head: FrameHead;
  readonly body: Uint8Array;
}

/**
 * Everything between one shard of a cluster and the others. A link joins two incarnations for one session of their nodes. It loses nothing while
 * it lasts, and when either end sees it begin again, nothing of the time before arrives any more.
 */
export class ClusterLinks implements ShardLinks {
  readonly self: ShardId;
  readonly incarnation: number;
  members: readonly ShardId[] = [];
  readonly buffers: BufferPool = new BufferPool();
  droppedMessages = 0;
  onMessage: ShardLinks['onMessage'] = () => {};
  onPeerReplaced: ShardLinks['onPeerReplaced'] = () => {};
  onLinkRelieved: ShardLinks['onLinkRelieved'] = () => {};
  onAppended: ShardLinks['onAppended'] = () => {};
  onRuns: ShardLinks['onRuns'] = () => {};
  onAppends: ShardLinks['onAppends'] = () => {};
  onRunDropped: ShardLinks['onRunDropped'] = () => {};
  readonly #channel: Channel;
  readonly #limits: LinkLimits;
  readonly #peers = new Map<ShardId, Peer>();
  /** The incarnation of each lane that this shard was linked to last. */
  readonly #laneIncarnations = new Map<ShardId, number>();
  readonly #down = new Set<ShardId>();
  readonly #answering = new Set<ShardId>();
  readonly #congested = new Set<ShardId>();
  readonly #head: FrameHead;
  readonly #runs = new RunBatches(FRAME.pushBatch, (to, kind, pieces) => this.#sendBatch(to, kind, pieces));
  readonly #appends = new RunBatches(FRAME.appendBatch, (to, kind, pieces) => this.#sendBatch(to, kind, pieces));
  readonly #received = new RunRows(0);
  /** The packets whose frames the transport may still refer to. */
  #spaces = new Map<Uint8Array, SpaceId>();
  /** Null unless frames are being held. */
  #held: HeldFrame[] | null = null;
  /** The peers whose links ended while frames were held, and of which `setPeer` has not told yet. */
  readonly #unlinked = new Set<ShardId>();
  #layout: LaneLayout;
  #isClosed = false;

  constructor({ self, incarnation, layout, channel, shards, limits }: ClusterLinksOptions) {
    this.self = self;
    this.incarnation = incarnation;
    this.#layout = layout;
    this.#channel = channel;
    this.#limits = limits;
    this.#head = { thread: 0, kind: 0, from: self, to: 0, incarnation: 0, extra: 0 };
    for (const [shard, address] of shards)
      if (shard !== self) this.#peers.set(shard, { address, answers: new AnswerRanges(), knowsOfDrops: false });
    for (const [shard, { incarnation: linked }] of shards) if (!isClusterFront(shard)) this.#laneIncarnations.set(shard, linked);
    this.#listMembers();
  }

  get shardCount(): number {
    return this.#layout.groupLanes;
  }

  get bytesWaiting(): number {
    return this.#channel.bytesWaiting;
  }

  /** Within a turn: a shard can be reached at another address, or with null at none. */
  setPeer(shard: ShardId, address: ShardAddress | null): void {
    if (shard === this.self || this.#isClosed) return;
    this.closeBatches();
    this.#unlinked.delete(shard);
    const wasLinked = this.#peers.delete(shard);
    this.#congested.delete(shard);
    if (wasLinked && isClusterFront(shard)) {
      this.#listMembers();
      this.onPeerReplaced(shard);
    }
    if (address === null) return;
    this.#down.delete(shard);
    this.#peers.set(shard, { address, answers: new AnswerRanges(), knowsOfDrops: false });
    if (isClusterFront(shard)) this.#listMembers();
    const hasKeptMemory = this.#laneIncarnations.get(shard) === address.incarnation;
    if (!isClusterFront(shard)) this.#laneIncarnations.set(shard, address.incarnation);
    this.onPeerReplaced(shard, hasKeptMemory);
  }

  /** Keeps what the shard sends until `sendHeldFrames`. Its peers would drop the frames of a shard that is not announced yet. */
  holdFrames(): void {
    this.#held = [];
  }

  /** @param unlinked the peers whose links have ended meanwhile. They get no frame until `setPeer` has been called for them. */
  sendHeldFrames(unlinked: Iterable<ShardId>): void {
    for (const shard of unlinked) this.#unlinked.add(shard);
    const held = this.#held ?? [];
    this.#held = null;
    for (const { node, head, body } of held) if (!this.#isClosed && !this.#unlinked.has(head.to)) this.#channel.send(node, head, [body]);
  }

  /** Some lanes have split. Neither they nor their new lanes are linked. */
  setLayout(layout: LaneLayout): void {
    this.#layout = layout;
    this.#listMembers();
  }

  /** Nothing is sent or received any more. */
  close(): void {
    this.closeBatches();
    this.#isClosed = true;
    this.#peers.clear();
  }

  isLinked(to: ShardId): boolean {
    return to === this.self || this.#open(to) !== undefined;
  }

  isDown(lane: ShardId): boolean {
    return this.#down.size > 0 && this.#down.has(lane);
  }

  /** The lane counts as down until it is linked again. @returns whether that is new. */
  markDown(lane: ShardId): boolean {
    if (lane === this.self || this.#isClosed || this.#peers.has(lane) || this.#down.has(lane)) return false;
    if (!hasLane(lane, this.#layout)) return false; // The plan has a split that has not happened yet.
    this.#down.add(lane);
    return true;
  }

  isFull(to: ShardId): boolean {
    const peer = this.#peers.get(to);
    return peer !== undefined && this.#bytesWaitingFor(peer) * 2 >= this.#limits.runBytesMax;
  }

  send(to: ShardId, message: PeerMessage): void {
    const peer = this.#open(to);
    if (peer === undefined) return;
    if (message.kind === 'response') peer.knowsOfDrops = false;
    this.#closeBatchesFor(to); // This comes first, because the encoded message must be copied at once.
    this.#write(to, peer, isBulk(message) ? FRAME.bulk : FRAME.control, encodeControl(message));
  }

  forward(to: ShardId, rows: RunRows, first: number, end: number): boolean {
    const peer = this.#open(to);
    if (peer === undefined) return true;
    for (let at = first; at < end;) {
      const next = this.#sendRows(to, peer, this.#runs, rows, at, end);
      if (next === at) {
        const isLogged = rows.words[at + PUSH_LOG_GROUP] !== NOT_LOGGED;
        this.onRunDropped(rows.words[at + RUN_COUNT]);
        if (isLogged && !peer.knowsOfDrops) this.send(to, { kind: 'runs-dropped' });
        peer.knowsOfDrops ||= isLogged;
      }
      at = Math.max(next, at + RUN_WORDS);
    }
    return this.#congested.size === 0 || !this.#congested.has(to);
  }

  /** While the lane has no leader, the publisher is held back. `onPeerReplaced` ends that, and has the request repeated. */
  append(to: ShardId, rows: RunRows, at: number): boolean {
    const peer = this.#open(to);
    if (peer === undefined) return false;
    if (this.#sendRows(to, peer, this.#appends, rows, at, at + RUN_WORDS) === at)
      this.onAppended(to, rows.words[at + APPEND_TICKET], 1, APPENDED.full);
    return this.#congested.size === 0 || !this.#congested.has(to);
  }

  answerAppend(to: ShardId, ticket: number, outcome: Appended): void {
    const answers = this.#peers.get(to)?.answers;
    if (answers?.length === 0) this.#answering.add(to);
    answers?.add(ticket, outcome);
  }

  closeBatches(): void {
    this.#runs.close();
    this.#appends.close();
  }

  flush(): void {
    this.closeBatches();
    if (this.#answering.size > 0) this.#sendAnswers();
    if (this.#congested.size === 0) return;
    for (const shard of this.#congested) {
      if (2 * this.#bytesWaitingFor(this.#peers.get(shard)) > CONGESTED_BYTES || this.isFull(shard)) continue;
      this.#congested.delete(shard);
      this.onLinkRelieved(shard);
    }
  }

  /** Whether some publisher waits for the link to this node. */
  waitsFor(node: NodeId): boolean {
    for (const shard of this.#congested) if (this.#peers.get(shard)?.address.node === node) return true;
    return false;
  }

  /** Whether the frame is of a link that is open. @throws WireViolation if it cannot be what its kind says. */
  accepts(frame: Frame): boolean {
    const { kind, at, end, words } = frame;
    const address = this.#peers.get(frame.from)?.address;
    if (address?.node !== frame.node || address.thread !== frame.source || frame.incarnation !== this.incarnation) return false;
    if (kind === FRAME.answerRanges) checkRanges(frame);
    if ((kind === FRAME.pushBatch || kind === FRAME.appendBatch) && !placeRows(words, at, end))
      throw new WireViolation('a batch has a malformed run, or its runs do not fill it');
    return true;
  }

  /**
   * Within a turn. Follow it by the transport's `submit`, and then by `release`.
   * @returns the latest arrival time of the frame's messages, or 0 if it has none. @throws WireViolation.
   */
  deliver(frame: Frame, spaces: Spaces): number {
    const { kind, from, bytes, words, at, end } = frame;
    if (this.#isClosed) return 0;
    if (kind === FRAME.answerRanges) {
      for (let word = at >> 2; word < end >> 2; word += RANGE_WORDS)
        this.onAppended(from, words[word], words[word + 1], words[word + 2] as Appended);
    } else if (kind === FRAME.control) this.onMessage(from, readControl(bytes.slice(at, end)));
    else if (kind === FRAME.bulk) this.onMessage(from, readControl(this.buffers.join([bytes.subarray(at, end)])));
    else return this.#deliverRuns(frame, spaces);
    return 0;
  }

  release(spaces: Spaces): void {
    if (this.#spaces.size === 0) return;
    for (const space of this.#spaces.values()) spaces.unregisterSpace(space);
    // `clear` would keep the packets until a full collection: V8 leaves the entries in the cleared table, and links each table to the next.
    this.#spaces = new Map();
  }

  #deliverRuns(frame: Frame, spaces: Spaces): number {
    const { kind, from, bytes, words, at: start } = frame;
    const first = firstRowOf(start);
    const end = endOfRows(words, start);
    const rows = this.#received;
    rows.words = words;
    rows.bytes = bytes;
    rows.space = this.#spaces.get(bytes) ?? spaces.registerSpace(bytes);
    this.#spaces.set(bytes, rows.space);
    if (kind === FRAME.pushBatch) this.onRuns(from, rows, first, end);
    else this.onAppends(from, rows, first, end);
    rows.forget();
    let latestUs = 0;
    for (let at = first; at < end; at += RUN_WORDS) latestUs = Math.max(latestUs, longAt(words, at + RUN_ORDER));
    return latestUs;
  }

  #bytesWaitingFor(peer: Peer | undefined): number {
    return peer === undefined ? 0 : this.#channel.bytesWaitingFor(peer.address.node, peer.address.thread);
  }

  #open(to: ShardId): Peer | undefined {
    const peer = this.#peers.get(to);
    return peer?.address.isClosing === false ? peer : undefined;
  }

  #sendAnswers(): void {
    for (const shard of this.#answering) {
      const peer = this.#peers.get(shard);
      if (peer === undefined || peer.answers.length === 0) continue;
      const { words, length } = peer.answers;
      this.#send(shard, peer, FRAME.answerRanges, [new Uint8Array(words.buffer, 0, length * 4)]);
      peer.answers.length = 0;
    }
    this.#answering.clear();
  }

  /**
   * Sends the first of some rows, and those after it that fit into the same batch.
   * @returns the next row, or `first` if that was dropped because too much waits for the node.
   */
  #sendRows(to: ShardId, peer: Peer, batches: RunBatches, rows: RunRows, first: number, end: number): number {
    const length = rows.words[first + RUN_LENGTH];
    const isShort = length <= BATCHED_RUN_BYTES_MAX;
    const batch = isShort ? batches.find(to, length) : null;
    if (batch !== null) return batch.add(rows, first, end, BATCHED_RUN_BYTES_MAX);
    const waitingBytes = this.#bytesWaitingFor(peer);
    const isDropped = waitingBytes >= this.#limits.runBytesMax;
    if (isDropped || waitingBytes + length > CONGESTED_BYTES) this.#congested.add(to);
    if (isDropped) {
      this.droppedMessages += rows.words[first + RUN_COUNT];
      return first;
    }
    if (isShort) return batches.begin(to).add(rows, first, end, BATCHED_RUN_BYTES_MAX);
    this.#send(to, peer, batches.kind, piecesOfRun(rows, first));
    return first + RUN_WORDS;
  }

  #sendBatch(to: ShardId, kind: number, pieces: readonly Uint8Array[]): void {
    this.#write(to, this.#peers.get(to) as Peer, kind, pieces);
  }

  /** No frame overtakes a batch for the same shard. */
  #send(to: ShardId, peer: Peer, kind: number, pieces: readonly Uint8Array[]): void {
    this.#closeBatchesFor(to);
    this.#write(to, peer, kind, pieces);
  }

  #closeBatchesFor(to: ShardId): void {
    this.#runs.closeFor(to);
    this.#appends.closeFor(to);
  }

  #write(to: ShardId, { address }: Peer, kind: number, pieces: readonly Uint8Array[]): void {
    if (this.#unlinked.size > 0 && this.#unlinked.has(to)) return;
    const head = this.#head;
    head.thread = address.thread;
    head.kind = kind;
    head.to = to;
    head.incarnation = address.incarnation;
    if (this.#held === null) this.#channel.send(address.node, head, pieces);
    else this.#held.push({ node: address.node, head: { ...head }, body: Buffer.concat(pieces) });
  }

  #listMembers(): void {
    const lanes = laneNumbersOf(this.#layout);
    this.members = [...new Set([...lanes, this.self, ...this.#peers.keys()])].sort((left, right) => left - right);
  }
}

function checkRanges({ words, at, end }: Frame): void {
  if ((end - at) % (4 * RANGE_WORDS) !== 0) throw new WireViolation('an answer to an append is cut short');
  for (let word = at >> 2; word < end >> 2; word += RANGE_WORDS)
    if (words[word + 1] > RANGE_TICKETS_MAX) throw new WireViolation('an answer to an append has too many tickets');
}

function readControl(bytes: Uint8Array): PeerMessage {
  try {
    return decodeControl(bytes);
  } catch {
    throw new WireViolation('a message between shards cannot be decoded');
  }
}
