import type { NodeId } from '../../../raft/messages.js';
import type { NodeCondition, StoredPlacement } from './placement-record.js';

/** A node must be away or sick for this long before the placement changes, and well again for as long before it changes back. */
export const CONDITION_HOLD_MS = 30_000;

export type Sighting = 'well' | 'sick' | 'away';

/** Turns what this node sees of the journal nodes into lasting conditions, so that a restart or a short fault changes no placement. */
export class NodeConditions {
  #seen = new Map<NodeId, { readonly sighting: Sighting; readonly sinceMs: number }>();

  observe(sightings: ReadonlyMap<NodeId, Sighting>, nowMs: number): void {
    const before = this.#seen;
    this.#seen = new Map();
    for (const [id, sighting] of sightings) {
      const known = before.get(id);
      this.#seen.set(id, known?.sighting === sighting ? known : { sighting, sinceMs: nowMs });
    }
  }

  /** @param rebuildAfterMs 0 for never. @returns the stored conditions if nothing is observed. */
  update(stored: StoredPlacement['conditions'], rebuildAfterMs: number, nowMs: number): StoredPlacement['conditions'] {
    if (this.#seen.size === 0) return stored;
    const conditions: Partial<Record<NodeId, NodeCondition>> = {};
    for (const [id, { sighting, sinceMs }] of this.#seen) {
      const condition = nextCondition(stored[id] ?? 'well', sighting, nowMs - sinceMs, rebuildAfterMs);
      if (condition !== 'well') conditions[id] = condition;
    }
    return conditions;
  }
}

function nextCondition(before: NodeCondition | 'well', sighting: Sighting, forMs: number, rebuildAfterMs: number): NodeCondition | 'well' {
  // A planner that has just started has seen only the end of a long absence.
  if (sighting === 'away' && (before === 'lost' || (rebuildAfterMs > 0 && forMs >= rebuildAfterMs))) return 'lost';
  return before === 'away' || forMs >= CONDITION_HOLD_MS ? sighting : before;
}
