import { GROUPS } from '../modes/modes.js';
import type { Plan, Step } from '../plan.js';

const NODES = 5;

/** Makes the plan one of five nodes, of which two are away for so long that the lanes with copies on both are down. */
export function withLaneOutage(plan: Plan, atMs = 1500, forMs = 8000): Plan {
  const { seed, setup, steps } = plan;
  const pair = [seed, seed + 1 + (Math.floor(seed / NODES) % 2)];
  const kills = pair.map((node): Step => ({ kind: 'kill-node', node, how: 'process', shards: null, forMs, atMs }));
  return {
    ...plan,
    // The probes of each lane are named for this number of log groups.
    setup: {
      ...setup,
      modes: { ...setup.modes, 'journal.groups': GROUPS },
      nodes: NODES,
      lanes: NODES,
      beginsAlone: false,
      hasMixedRoles: false,
    },
    steps: [...steps, ...kills].sort((left, right) => left.atMs - right.atMs),
  };
}
