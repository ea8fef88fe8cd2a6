import { assert } from '../../base/assert.js';
import type { NodeId } from '../../raft/messages.js';
import type { SegmentId, StoreDone, StoreError } from '../../storage/ports.js';
import { Fill, FillEnded, type FillHost, type FillResult } from './fill.js';
import type { LaneCopy } from './lane-copy.js';
import type { Operation } from './operation.js';
import type { FillAnswer, FillPace, FillRequest, ReplicaNetwork } from './ports.js';
import { splitOperation } from './split-row.js';
import type { Splitter } from './splitter.js';

export interface FillerParts {
  readonly copy: LaneCopy;
  readonly network: ReplicaNetwork;
  readonly splitter: Splitter;
  hasLog(): boolean;
  /** Calls back when the copy may be changed by writes that are not in its Raft log. @param going the segments that it will lose. */
  prepare(going: readonly SegmentId[], done: () => void): void;
  readonly pace: FillPace;
  hasRoom(bytes: number): boolean;
}

/** Runs one fill at a time: its conversation with the leader, and its writes. */
export class Filler {
  readonly #parts: FillerParts;
  #fill: Fill | null = null;
  #asked: { readonly ticket: number; readonly resolve: (answer: FillAnswer) => void } | null = null;
  #ticketLast: number;
  #lastBytes = 0;
  #isTooSlow = false;
  #isWriting = false;

  /** @param firstTicket differs from that of an earlier process, whose answers may still come. */
  constructor(parts: FillerParts, firstTicket: number) {
    this.#parts = parts;
    this.#ticketLast = firstTicket;
  }

  /** A write may outlast its fill. Nothing else may write to the copy until it is over. */
  get isWriting(): boolean {
    return this.#isWriting;
  }

  get isRunning(): boolean {
    return this.#fill !== null;
  }

  /** Neither callback is called after `cancel`. */
  start(leader: NodeId, done: (result: FillResult) => void, failed: (error: unknown) => void): void {
    assert(this.#fill === null && !this.#isWriting, 'one fill runs at a time');
    const { copy, splitter, hasLog, hasRoom } = this.#parts;
    const split: FillHost['split'] = (row, members) =>
      this.#write(fill, (onWritten) => splitter.apply(splitOperation(row), members, onWritten));
    const fill: Fill = new Fill(copy, {
      split: hasLog() ? split : undefined,
      hasRoom,
      ask: (request) => this.#ask(fill, leader, request),
      apply: (operation) => this.#apply(fill, operation),
      setAside: async (segment) => {
        await this.#prepare(fill, [segment]);
        copy.setAside(segment, 'lost by the leader');
      },
    });
    const end = (tell: () => void): void => {
      if (this.#fill !== fill) return;
      this.cancel();
      tell();
    };
    this.#fill = fill;
    this.#prepare(fill, [])
      .then(() => fill.run())
      .then(
        (result) => end(() => done(result)),
        (error) => end(() => failed(error)),
      );
  }

  cancel(): void {
    if (this.#fill !== null) this.#parts.pace.end();
    this.#isTooSlow = false;
    this.#fill = null;
    this.#asked?.resolve({ kind: 'refused' });
    this.#asked = null;
  }

  onAnswer(ticket: number, answer: FillAnswer): void {
    if (this.#asked?.ticket !== ticket) return;
    this.#lastBytes = answer.kind === 'part' ? answer.part.length : 0;
    // The fill keeps its priority until it ends, or it would lose it as soon as it gains on its lane.
    this.#isTooSlow ||= answer.isTooSlow === true;
    this.#asked.resolve(answer);
    this.#asked = null;
  }

  async #prepare(fill: Fill, going: readonly SegmentId[]): Promise<void> {
    if (this.#fill === fill) await new Promise<void>((resolve) => this.#parts.prepare(going, resolve));
    if (this.#fill !== fill) throw new FillEnded();
  }

  async #ask(fill: Fill, leader: NodeId, request: FillRequest): Promise<FillAnswer> {
    const { network, pace } = this.#parts;
    if (this.#fill === fill) await new Promise<void>((resolve) => pace.wait(this.#lastBytes, this.#isTooSlow, resolve));
    if (this.#fill !== fill) throw new FillEnded();
    this.#ticketLast += 1;
    const ticket = this.#ticketLast;
    network.tell(leader, { kind: 'fill', ticket, request, copiedBytes: fill.copiedBytes, totalBytes: fill.totalBytes });
    const answer = await new Promise<FillAnswer>((resolve) => {
      this.#asked = { ticket, resolve };
    });
    if (this.#fill !== fill) throw new FillEnded();
    return answer;
  }

  async #apply(fill: Fill, operation: Operation): Promise<void> {
    if (operation.kind === 'remove') await this.#prepare(fill, [operation.segment]);
    await this.#write(fill, (done) => this.#parts.copy.apply(operation, done));
  }

  async #write(fill: Fill, write: (done: StoreDone) => void): Promise<void> {
    if (this.#fill !== fill) throw new FillEnded();
    this.#isWriting = true;
    const error = await new Promise<StoreError | null>(write);
    this.#isWriting = false;
    if (error !== null) throw error;
    if (this.#fill !== fill) throw new FillEnded();
  }
}
