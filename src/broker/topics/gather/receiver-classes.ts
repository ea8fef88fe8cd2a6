import type { Session } from '../clients/session.js';
import type { Plan } from '../routes/ports.js';
import type { GatheredRows } from './gathered-rows.js';

type Rows = Pick<GatheredRows, 'stretches' | 'plans'>;

/**
 * Moves the rows for the same receivers together, so that they leave as one block. Plans that share a session form one *class*, whose rows
 * keep their order. So no session can tell the difference.
 * @param chosen its first `count` rows are rearranged in place.
 */
export function groupByReceivers({ stretches, plans }: Rows, chosen: Int32Array, count: number): void {
  const numbers = new Map<Plan['receivers'], number>();
  const numberOf = plans.map((plan) => numbers.getOrInsert(plan.receivers, numbers.size));
  // With few rows for each plan there is little to join. A plan without receivers was dropped, and its successor is not known here.
  if (numbers.size < 2 || 2 * numbers.size > count || numbers.keys().some((lists) => lists.length === 0)) return;
  const classOf = classesOf([...numbers.keys()]);
  const starts = new Array<number>(numbers.size + 1).fill(0);
  const rows = Array.from(chosen.subarray(0, count));
  for (const row of rows) starts[classOf[numberOf[stretches[row]]] + 1] += 1;
  for (let at = 1; at < starts.length; at += 1) starts[at] += starts[at - 1];
  for (const row of rows) chosen[starts[classOf[numberOf[stretches[row]]]]++] = row;
}

/** Returns for each plan the lowest number among the plans that it is connected with by common sessions. */
function classesOf(receivers: readonly Plan['receivers'][]): number[] {
  const parents = receivers.map((_, number) => number);
  const rootOf = (number: number): number => {
    let root = number;
    while (parents[root] !== root) {
      parents[root] = parents[parents[root]];
      root = parents[root];
    }
    return root;
  };
  const owners = new Map<Session | Plan['receivers'][number], number>();
  /** @returns whether another plan has it too. */
  const claim = (shared: Session | Plan['receivers'][number], number: number): boolean => {
    const owner = owners.getOrInsert(shared, number);
    const left = rootOf(owner);
    const right = rootOf(number);
    parents[Math.max(left, right)] = Math.min(left, right);
    return owner !== number;
  };
  for (const [number, lists] of receivers.entries())
    for (const list of lists) if (!claim(list, number)) for (const { subscriber } of list) claim(subscriber, number);
  return parents.map((_, number) => rootOf(number));
}
