import { assert } from '../../base/assert.js';
import { snapshotOf } from '../../raft/driver/snapshot-mark.js';
import type { Message, NodeId } from '../../raft/messages.js';
import type { RaftNode } from '../../raft/raft-node.js';
import { StoreError } from '../../storage/ports.js';
import { WireViolation } from '../../wire/violation.js';
import type { CopyGuard } from './copy-guard.js';
import type { CopyRoom } from './copy-room.js';
import { FillEnded, type FillResult } from './fill.js';
import { Filler } from './filler.js';
import type { LaneCopy } from './lane-copy.js';
import type { ReplicaHost } from './ports.js';
import type { ReplicaLog } from './replica-log.js';
import type { Splitter } from './splitter.js';

export interface FillOffersParts {
  readonly host: ReplicaHost;
  readonly node: RaftNode;
  readonly log: ReplicaLog;
  readonly copy: LaneCopy;
  readonly splitter: Splitter;
  readonly copyGuard: CopyGuard;
  readonly room: CopyRoom;
  /** Runs work that steps the Raft core. */
  guard(work: () => void): void;
  onFault(error: StoreError): void;
}

/** Turns the snapshots that a leader offers into fills. The Raft core hears of a snapshot only when the lane's store has it. */
export class FillOffers {
  readonly filler: Filler;
  readonly #parts: FillOffersParts;
  /** The leader's offer, until the fill ends. */
  #offer: Message | null = null;

  constructor(parts: FillOffersParts) {
    const { host, copy, splitter, log, copyGuard, room } = parts;
    this.#parts = parts;
    this.filler = new Filler(
      {
        copy,
        network: host.network,
        splitter,
        hasLog: () => !log.isEmpty,
        prepare: (going, done) => {
          if (going.length > 0) copyGuard.goAhead(Number.POSITIVE_INFINITY);
          copyGuard.prepareFill(going, done);
        },
        pace: host.pace,
        hasRoom: (bytes) => room.admitsFill(bytes),
      },
      host.random.nextU32(),
    );
  }

  get isPending(): boolean {
    return this.#offer !== null;
  }

  take(offer: Message): void {
    // A fill from another leader would wait forever if the link to that leader broke.
    if (this.#offer?.term !== offer.term) this.end();
    this.#offer = offer;
  }

  onLeaderGone(node: NodeId): void {
    if (this.#offer?.from === node) this.end();
  }

  end(): void {
    this.#offer = null;
    this.filler.cancel();
  }

  /** @param mayStart the applier is idle, and the copy is not damaged. @returns true if a fill has started. */
  maybeStart(mayStart: boolean): boolean {
    const { host, node, room, guard } = this.#parts;
    const offer = this.#offer;
    if (offer === null) return false;
    if (offer.term < node.term || (offer.snapshot?.index ?? 0) <= node.commitIndex) this.end();
    if (this.#offer === null || this.filler.isRunning || !mayStart) return false;
    // The leader repeats its offer every few seconds while the copy is out of room.
    if (!room.isOutOfRoom)
      host.log.info('lane.filling', "this node's copy of a lane is being filled from the leader", { leader: offer.from });
    this.filler.start(
      offer.from,
      (result) => guard(() => this.#onFilled(offer, result)),
      (error) => this.#onFailed(error),
    );
    return true;
  }

  #onFilled(offer: Message, { mark, commit }: FillResult): void {
    const { host, node, log, copyGuard } = this.#parts;
    this.#offer = null;
    if (offer.term < node.term) return;
    assert(node.role !== 'leader', 'a leader is never filled');
    copyGuard.onFilled();
    if (log.isEmpty) log.votesFrom = Math.max(log.votesFrom, commit);
    host.log.info('lane.filled', "this node's copy of a lane is filled, and catches up from the log", { index: mark.index });
    node.step({ ...offer, snapshot: snapshotOf({ ...mark, chunkCount: 0, bytes: 0, checksum: 0 }) });
  }

  #onFailed(error: unknown): void {
    const { host, onFault } = this.#parts;
    this.#offer = null;
    if (error instanceof FillEnded) return;
    if (!(error instanceof StoreError || error instanceof WireViolation)) throw error;
    if (error instanceof WireViolation || error.fault === 'disk-full' || error.fault === 'busy')
      host.log.warn('lane.fill-failed', 'a copy of a lane could not be filled, and will be tried again', { why: error.message });
    else onFault(error);
  }
}
