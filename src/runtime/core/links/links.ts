import { assert } from '../../../base/assert.js';
import { BufferPool } from '../../../base/buffer-pool.js';
import type { ShardId } from '../../../broker/core/model.js';
import { APPEND_TICKET, PUSH_LOG_GROUP, RUN_COUNT, RUN_LENGTH, RUN_WORDS, type RunRows } from '../../../broker/topics/messages/run-rows.js';
import type { PeerMessage } from '../../../broker/topics/peer-messages.js';
import { NOT_LOGGED } from '../../../broker/topics/ports.js';
import { APPENDED, type Appended } from '../../../broker/topics/publish/appended.js';
import type { CellWaits } from '../../../ring/cell-waits.js';
import { ringDoorbell } from '../../../ring/doorbell.js';
import { NO_RECORD } from '../../../ring/ring-consumer.js';
import type { ThreadCells } from '../threads/thread-cells.js';
import { isLater, SendStamps } from './causal-order.js';
import { decodeFromRing, ENVELOPE, encodeForRing, isBulk } from './envelope.js';
import type { FramesBatch } from './frames-batch.js';
import { type EnvelopeSink, InboundLink, type Spaces } from './inbound-link.js';
import { LINK_LIMITS_DEFAULT, type LinkLimits, OutboundLink } from './outbound-link.js';
import { PeerSet } from './peer-set.js';
import type { ShardLinks } from './ports.js';

/** `peer` of what main sends. */
export const FROM_MAIN = -1;

/** The rings between one shard and one of its peers. */
export interface PeerRings {
  readonly incoming: SharedArrayBuffer;
  readonly outgoing: SharedArrayBuffer;
}

export interface LinksOptions {
  readonly self: ShardId;
  /** Rings, by shard; null for the shard itself. */
  readonly peers: readonly (PeerRings | null)[];
  readonly fromMain: SharedArrayBuffer;
  readonly cells: ThreadCells;
  readonly spaces: Spaces;
  readonly limits?: LinkLimits;
  readonly waits?: CellWaits;
}

/** Records that one turn takes from one peer at most; then sockets and timers have their turn. */
const RECEIVE_RECORDS_MAX = 4096;
const RECEIVE_BYTES_MAX = 1024 * 1024;
/** Accepted sockets that one turn takes from main, so that connected clients keep their latency when a fleet reconnects. */
const ADOPTED_PER_TURN = 64;

/**
 * Everything between one shard and the others, on the shard's thread. Runs and control messages of one pair share a ring and an
 * outbox, so they arrive in the order they were sent.
 *
 * The turn: `receive` hands out what came in, the transport submits, `release` gives the space back, `flush` wakes the peers
 * that have something new, once each.
 */
export class Links implements ShardLinks {
  readonly self: ShardId;
  readonly shardCount: number;
  readonly members: readonly ShardId[];
  onMessage: (from: ShardId, message: PeerMessage) => void = unset;
  onPeerReplaced: (peer: ShardId) => void = unset;
  onLinkRelieved: (to: ShardId) => void = unset;
  onAppended: EnvelopeSink['onAppended'] = unset;
  onRuns: EnvelopeSink['onRuns'] = unset;
  onAppends: EnvelopeSink['onAppends'] = unset;
  onAccepted: EnvelopeSink['onAccepted'] = unset;
  /** A peer does not read and what waits for it is at its limit. Called once per peer; what is sent to it from then on is lost. */
  onPeerStuck: (peer: ShardId) => void = unset;

  /** Messages of a run found the way to their receivers' shard full. */
  onRunDropped: (count: number) => void = () => {};
  /** Since they were last taken: records that came from other shards, and how often this shard woke another. */
  readonly traffic: { records: number; wakeUps: number } = { records: 0, wakeUps: 0 };
  /** The memory of bulk messages that came in. */
  readonly buffers: BufferPool = new BufferPool();
  readonly #options: LinksOptions;
  readonly #sink: EnvelopeSink;
  readonly #stamps: SendStamps;
  /** Rings, by shard; null for the shard itself. */
  readonly #outbound: (OutboundLink | null)[] = [];
  readonly #inbound: (InboundLink | null)[] = [];
  readonly #fromMain: InboundLink;
  /** Whether each shard is held back: 1 from a refused run on, until the outbox is empty. */
  readonly #isHeldBack: Uint8Array;
  readonly #isStuck: Uint8Array;
  /** Whether each shard heard that runs were dropped, and no answer since that makes a session expect pushes. */
  readonly #knowsOfDrops: Uint8Array;
  /** The peers whose rings may have records that were not read or not released. */
  readonly #senders: PeerSet;
  /** The peers that were sent something in this turn, or for which something waits. */
  readonly #receivers: PeerSet;
  #droppedByReplaced = 0;
  #hasBatches = false;

  constructor(options: LinksOptions) {
    this.self = options.self;
    this.shardCount = options.peers.length;
    this.members = options.peers.map((_, shard) => shard);
    this.#options = options;
    this.#stamps = new SendStamps(options.cells);
    this.#isHeldBack = new Uint8Array(this.shardCount);
    this.#knowsOfDrops = new Uint8Array(this.shardCount);
    this.#isStuck = new Uint8Array(this.shardCount);
    this.#senders = new PeerSet(this.shardCount);
    this.#receivers = new PeerSet(this.shardCount);
    this.#sink = {
      buffers: this.buffers,
      onRuns: (from, rows, first, end) => this.onRuns(from, rows, first, end),
      onAppends: (from, rows, first, end) => this.onAppends(from, rows, first, end),
      onAppended: (from, firstTicket, count, outcome) => this.onAppended(from, firstTicket, count, outcome),
      onControl: (from, bytes) => this.onMessage(from, decodeFromRing(bytes)),
      onAccepted: (tag, descriptors) => this.onAccepted(tag, descriptors),
    };
    this.#fromMain = new InboundLink(FROM_MAIN, options.fromMain, options.spaces, this.#sink);
    for (const [peer, rings] of options.peers.entries()) {
      assert((rings === null) === (peer === this.self), 'there are rings to every shard but the own');
      this.#inbound.push(rings === null ? null : new InboundLink(peer, rings.incoming, options.spaces, this.#sink));
      this.#outbound.push(rings === null ? null : this.#openOutbound(peer, rings.outgoing));
      if (rings !== null) this.#senders.add(peer);
    }
  }

  /** Messages of runs that were dropped because a peer did not keep up. */
  get droppedMessages(): number {
    let sum = this.#droppedByReplaced;
    for (const link of this.#outbound) sum += link?.droppedMessages ?? 0;
    return sum;
  }

  /** Bytes that wait for peers outside the rings. */
  get bytesWaiting(): number {
    let sum = 0;
    for (const link of this.#outbound) sum += link?.bytesWaiting ?? 0;
    return sum;
  }

  send(to: ShardId, message: PeerMessage): void {
    this.closeBatches();
    const link = this.#use(to);
    if (message.kind === 'response') this.#knowsOfDrops[to] = 0;
    if (link.sendControl(isBulk(message) ? ENVELOPE.bulk : ENVELOPE.control, encodeForRing(message)) || this.#isStuck[to] === 1) return;
    this.#isStuck[to] = 1;
    this.onPeerStuck(to);
  }

  forward(to: ShardId, rows: RunRows, first: number, end: number): boolean {
    const link = this.#use(to);
    const dropped = link.droppedMessages;
    for (let at = first; at < end;) {
      const next = this.#sendRows(link, link.runs, rows, at, end);
      if (next === at) this.#onRunDropped(to, rows.words[at + RUN_COUNT], rows.words[at + PUSH_LOG_GROUP]);
      at = Math.max(next, at + RUN_WORDS);
    }
    return this.#noteFlow(to, !link.isCongested && link.droppedMessages === dropped);
  }

  append(to: ShardId, rows: RunRows, at: number): boolean {
    const link = this.#use(to);
    const isSent = this.#sendRows(link, link.appends, rows, at, at + RUN_WORDS) > at;
    // What did not leave is not in the log: its publisher hears so.
    if (!isSent) this.onAppended(to, rows.words[at + APPEND_TICKET], 1, APPENDED.full);
    return this.#noteFlow(to, isSent && !link.isCongested);
  }

  /**
   * Sends the batches of all links. That comes before any other record, and the runs come before the appends, because a run must be
   * visible before anything that can lead to a later message (causal-order.ts).
   */
  closeBatches(): void {
    if (!this.#hasBatches) return;
    this.#hasBatches = false;
    const receivers = this.#receivers;
    for (let peer = receivers.next(0); peer >= 0; peer = receivers.next(peer + 1)) {
      const link = this.#outboundTo(peer);
      link.sendBatch(link.runs);
    }
    for (let peer = receivers.next(0); peer >= 0; peer = receivers.next(peer + 1)) {
      const link = this.#outboundTo(peer);
      link.sendBatch(link.appends);
    }
  }

  congested(): readonly ShardId[] {
    const receivers = this.#receivers;
    const shards: ShardId[] = [];
    for (let peer = receivers.next(0); peer >= 0; peer = receivers.next(peer + 1)) {
      if (!this.#outboundTo(peer).isCongested) continue;
      this.#isHeldBack[peer] = 1;
      shards.push(peer);
    }
    return shards;
  }

  isFull(to: ShardId): boolean {
    return to !== this.self && this.#outboundTo(to).isFull;
  }

  /** Answers of one turn leave together, at `flush`. */
  answerAppend(to: ShardId, ticket: number, outcome: Appended): void {
    this.#use(to).answers.add(ticket, outcome);
  }

  /** Hands out envelopes that came in, a bounded number, in the order of their stamps. @returns how many records. */
  receive(): number {
    const senders = this.#senders;
    let records = 0;
    // Main closes the connections that do not fit into the ring, which is worse than a long turn.
    if (this.#hasAccepted)
      records = this.#fromMain.receive(this.#fromMain.isHalfFull ? RECEIVE_RECORDS_MAX : ADOPTED_PER_TURN, RECEIVE_BYTES_MAX);
    const recordsMax = records + RECEIVE_RECORDS_MAX * (this.shardCount - 1);
    while (records < recordsMax) {
      let first: InboundLink | null = null;
      let earliest = NO_RECORD;
      let rival = NO_RECORD;
      for (let word = 0; word < senders.words.length; word += 1) senders.words[word] |= this.#options.cells.takeSenders(this.self, word);
      for (let peer = senders.next(0); peer >= 0; peer = senders.next(peer + 1)) {
        const link = this.#inboundFrom(peer);
        const typeWord = link.look();
        if (typeWord === NO_RECORD) continue;
        if (first === null || isLater(earliest, typeWord)) {
          rival = earliest;
          earliest = typeWord;
          first = link;
        } else if (rival === NO_RECORD || isLater(rival, typeWord)) rival = typeWord;
      }
      if (first === null || first.bytesRead >= RECEIVE_BYTES_MAX) break;
      const read = first.receiveBefore(rival, recordsMax - records, RECEIVE_BYTES_MAX, this.#stamps);
      records += read;
      this.traffic.records += read;
    }
    return records;
  }

  /** Gives back the space of what was received. After the transport's `submit`: its commands may point into the rings. */
  release(): void {
    this.#fromMain.release(); // Main never waits for space.
    const senders = this.#senders;
    for (let peer = senders.next(0); peer >= 0; peer = senders.next(peer + 1)) {
      const link = this.#inboundFrom(peer);
      if (link.release()) this.#wake(peer);
      if (!link.hasRecords) senders.delete(peer);
    }
  }

  /** End of a turn: moves on what waits, wakes the peers that have something new, tells publishers that were held back. */
  flush(): void {
    this.closeBatches();
    const receivers = this.#receivers;
    for (let peer = receivers.next(0); peer >= 0; peer = receivers.next(peer + 1)) {
      const link = this.#outboundTo(peer);
      if (link.answers.length > 0) link.sendAnswers();
      const isEmpty = link.pump();
      if (link.takePublished()) this.#wake(peer);
      // An earlier peer's relief may have put runs into this link's batches.
      if (isEmpty && !this.#hasBatches) receivers.delete(peer);
      if (isEmpty && this.#isHeldBack[peer] === 1) {
        this.#isHeldBack[peer] = 0;
        this.onLinkRelieved(peer);
      }
    }
    this.#stamps.endTurn();
  }

  /** True if `receive` or `flush` would get on. The doorbell asks this before it sleeps. */
  get hasWork(): boolean {
    const senders = this.#senders;
    const receivers = this.#receivers;
    if (this.#hasBatches || this.#hasAccepted) return true;
    for (let word = 0; word < senders.words.length; word += 1) if (this.#options.cells.sendersOf(this.self, word) !== 0) return true;
    for (let peer = senders.next(0); peer >= 0; peer = senders.next(peer + 1)) if (this.#inboundFrom(peer).hasRecords) return true;
    for (let peer = receivers.next(0); peer >= 0; peer = receivers.next(peer + 1)) if (this.#outboundTo(peer).mayPump) return true;
    return false;
  }

  get #hasAccepted(): boolean {
    return this.#fromMain.hasRecords && !this.#options.cells.holdsAccepted;
  }

  /**
   * A peer died; another takes its place behind new rings. What the dead one had published still counts and is handed out first.
   * What waits for it is dropped: its receivers are gone.
   * @param submit the transport's, before space of the old ring is given up.
   */
  replacePeer(peer: ShardId, rings: PeerRings, submit: () => void): void {
    const inbound = this.#inboundFrom(peer);
    while (inbound.hasRecords) {
      inbound.receive(RECEIVE_RECORDS_MAX, RECEIVE_BYTES_MAX);
      submit();
      inbound.release();
    }
    this.closeBatches();
    this.#stamps.endTurn();
    inbound.close();
    this.#droppedByReplaced += this.#outboundTo(peer).droppedMessages;
    this.#inbound[peer] = new InboundLink(peer, rings.incoming, this.#options.spaces, this.#sink);
    this.#outbound[peer] = this.#openOutbound(peer, rings.outgoing);
    this.#senders.add(peer);
    this.#receivers.add(peer);
    this.#isStuck[peer] = 0;
    this.#knowsOfDrops[peer] = 0;
    this.onPeerReplaced(peer);
    this.flush(); // Tells publishers that were held back for the dead one.
  }

  #wake(peer: ShardId): void {
    const { cells, waits } = this.#options;
    if (ringDoorbell(cells.cells, cells.doorbellOf(peer), waits)) this.traffic.wakeUps += 1;
  }

  /** Sends the first of some rows, and those after it that fit into the same batch. @returns the next row, or `first` if that was dropped. */
  #sendRows(link: OutboundLink, batch: FramesBatch, rows: RunRows, first: number, end: number): number {
    const length = rows.words[first + RUN_LENGTH];
    const mayBatch = link.mayBatch(length);
    if (!mayBatch || !batch.hasRoomFor(length)) this.closeBatches();
    if (!mayBatch) return link.sendRun(batch.type, rows, first) ? first + RUN_WORDS : first;
    this.#hasBatches = true;
    return batch.add(rows, first, end, link.batchedBytesMax);
  }

  #onRunDropped(to: ShardId, count: number, logGroup: number): void {
    this.onRunDropped(count);
    if (logGroup === NOT_LOGGED || this.#knowsOfDrops[to] === 1) return;
    this.send(to, { kind: 'runs-dropped' });
    this.#knowsOfDrops[to] = 1;
  }

  #noteFlow(to: ShardId, isFree: boolean): boolean {
    if (!isFree) this.#isHeldBack[to] = 1;
    return isFree;
  }

  #openOutbound(peer: ShardId, memory: SharedArrayBuffer): OutboundLink {
    const { cells, limits = LINK_LIMITS_DEFAULT } = this.#options;
    return new OutboundLink(memory, limits, this.#stamps, () => cells.noteSender(this.self, peer));
  }

  /** Returns the link to a peer, and has `flush` visit it. */
  #use(peer: ShardId): OutboundLink {
    const link = this.#outboundTo(peer);
    this.#receivers.add(peer);
    return link;
  }

  #inboundFrom(peer: ShardId): InboundLink {
    const link = this.#inbound[peer];
    assert(link !== null && link !== undefined, 'a peer is another shard');
    return link;
  }

  #outboundTo(peer: ShardId): OutboundLink {
    const link = this.#outbound[peer];
    assert(link !== null && link !== undefined, 'a peer is another shard');
    return link;
  }
}

function unset(): never {
  throw new Error('links are used before they were wired');
}
