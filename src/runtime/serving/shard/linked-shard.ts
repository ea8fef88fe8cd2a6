import type { ShardId } from '../../../broker/core/model.js';
import type { JournalShape } from '../../../journal/placement.js';
import type { NodeId } from '../../../raft/messages.js';
import { WireViolation } from '../../../wire/violation.js';
import type { ClusterLinks } from '../../cluster/member/cluster-links.js';
import type { ShardAddress } from '../../cluster/member/directory.js';
import type { Frame } from '../../cluster/member/frames.js';
import type { ShardParts } from './parts.js';
import type { Turns } from './turns.js';

/** A front or a lane's shard, as its thread's links see it. The frames of one round reach it in one turn. */
export class LinkedShard {
  readonly parts: ShardParts;
  readonly turns: Turns;
  readonly links: ClusterLinks;
  /** Called before frames or a change of links reach the shard. */
  onActivity: () => void = () => {};
  #frames: Frame[] = [];

  constructor(parts: ShardParts, turns: Turns, links: ClusterLinks) {
    this.parts = parts;
    this.turns = turns;
    this.links = links;
  }

  /** @throws WireViolation. */
  enqueue(frame: Frame): void {
    if (this.links.accepts(frame)) this.#frames.push(frame);
  }

  /** @param onViolation is called after the turn. Later frames of that node are dropped. */
  deliver(onViolation: (node: NodeId, why: string) => void): void {
    const frames = this.#frames;
    if (frames.length === 0) return;
    this.#frames = [];
    this.onActivity();
    const { transport, engine } = this.parts;
    const violations = new Map<NodeId, string>();
    this.turns.run(() => {
      let latestUs = 0;
      for (const frame of frames) {
        if (violations.size > 0 && violations.has(frame.node)) continue;
        try {
          latestUs = Math.max(latestUs, this.links.deliver(frame, transport));
        } catch (error) {
          if (!(error instanceof WireViolation)) throw error;
          violations.set(frame.node, error.message);
        }
      }
      engine.context.arrivals.raiseTo(latestUs);
    });
    this.links.release(transport);
    for (const [node, why] of violations) onViolation(node, why);
  }

  /** Makes the shard find the log groups in the new lanes of a split. */
  takeShape(shape: JournalShape): void {
    this.onActivity();
    this.turns.run(() => {
      this.parts.journal.takeShape(shape);
      this.links.setLayout(shape);
      this.parts.engine.onSplit();
    });
  }

  /** See `GroupRequests.isDown`. */
  markDown(lane: ShardId): void {
    if (this.links.markDown(lane)) this.turns.run(() => this.parts.engine.onLaneDown(lane));
  }

  setPeer(shard: ShardId, address: ShardAddress | null): void {
    this.onActivity();
    this.turns.run(() => this.links.setPeer(shard, address));
  }
}
