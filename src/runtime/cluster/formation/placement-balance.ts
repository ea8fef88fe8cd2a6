import { cheapest, type DraftHost, type DraftLane } from './placement-draft.js';

/*
  Evens out a placement. A lead moves only if that improves the first of these measures that it changes:

    1. the number of nodes that lead nothing
    2. the sum of the squared loads of all threads
    3. the sum of the squared loads of all nodes, each divided by its threads

  The copy of a follower moves only if that lowers the third sum for copies. So the search ends, and a balanced placement stays as it is.
*/

type Move = (from: DraftHost, to: DraftHost) => boolean;

export function balance(all: readonly DraftHost[]): void {
  const hosts = all.filter(({ state }) => state === 'well');
  // While a node's leads are with the others for a time, no data is copied only to spread those leads.
  const isSettled = all.every(({ state }) => state !== 'sick');
  const leadLoadOf = ({ leadLoad, threads }: DraftHost): number => leadLoad / threads;
  for (;;) {
    moveFromBusiest(hosts, leadLoadOf, moveLead);
    if (moveFromBusiest(hosts, leadLoadOf, (from, to) => moveLeadWithCopy(from, to, false))) continue;
    if (moveFromBusiest(hosts, ({ copyLoad, threads }) => copyLoad / threads, moveCopy)) continue;
    if (!isSettled || !moveFromBusiest(hosts, leadLoadOf, (from, to) => moveLeadWithCopy(from, to, true))) return;
  }
}

/** Repeats a kind of move, from the busiest node that has one to the idlest that takes it. @returns whether there was any. */
function moveFromBusiest(hosts: readonly DraftHost[], loadOf: (host: DraftHost) => number, move: Move): boolean {
  const exhausted = new Set<DraftHost>();
  let hasMoved = false;
  for (;;) {
    const idlestFirst = hosts.toSorted((left, right) => loadOf(left) - loadOf(right));
    const from = idlestFirst.findLast((host) => !exhausted.has(host));
    if (from === undefined) break;
    if (idlestFirst.some((to) => to !== from && move(from, to))) hasMoved = true;
    else exhausted.add(from);
  }
  // A later move may have made room for a node that had none.
  if (hasMoved) moveFromBusiest(hosts, loadOf, move);
  return hasMoved;
}

function moveLead(from: DraftHost, to: DraftHost): boolean {
  for (const lane of from.leads) {
    if (lane.isPinned || !to.copies.has(lane) || gainOfLead(lane, from, to) === 'none') continue;
    lane.setLeader(to);
    return true;
  }
  return false;
}

/**
 * Moves a lead to a node that has no copy yet, in place of the copy on the busiest node.
 * @param mayUnbalance if false, the move must even out the copies too. If true, it must relieve a thread.
 */
function moveLeadWithCopy(from: DraftHost, to: DraftHost, mayUnbalance: boolean): boolean {
  for (const lane of from.leads) {
    const gain = gainOfLead(lane, from, to);
    if (gain === 'none' || lane.isPinned || !to.accepts(lane)) continue;
    const able = lane.hosts.filter((host) => host.state === 'well' && lane.zoneCost(host, to) <= 0);
    const going = cheapest(able, ({ copyLoad, threads }) => [-copyLoad / threads]);
    if (going === null || !(mayUnbalance ? gain === 'thread' : evensCopies(lane, going, to))) continue;
    lane.replace(going, to);
    lane.setLeader(to);
    return true;
  }
  return false;
}

/** Prefers a move that copies no more data than is planned already, and then one from a busy thread to an idle one. */
function moveCopy(from: DraftHost, to: DraftHost): boolean {
  const movable = [...from.copies].filter(
    (lane) => evensCopies(lane, from, to) && lane.leader !== from && !lane.isPinned && to.accepts(lane) && lane.zoneCost(from, to) <= 0,
  );
  const chosen = cheapest(movable, (lane) => [
    Number(lane.filled.includes(from.id)) - Number(lane.filled.includes(to.id)),
    to.threadCopyLoads[to.threadOf(lane)] - from.threadCopyLoads[from.threadOf(lane)],
  ]);
  chosen?.replace(from, to);
  return chosen !== null;
}

/** `thread` stands for the first two measures, and `node` for the third. */
function gainOfLead(lane: DraftLane, from: DraftHost, to: DraftHost): 'thread' | 'node' | 'none' {
  const idleNodes = Number(from.leads.size === 1) - Number(to.leads.size === 0);
  const change = idleNodes || to.threadLeadLoads[to.threadOf(lane)] + lane.weight - from.threadLeadLoads[from.threadOf(lane)];
  if (change !== 0) return change < 0 ? 'thread' : 'none';
  return (2 * to.leadLoad + lane.weight) * from.threads < (2 * from.leadLoad - lane.weight) * to.threads ? 'node' : 'none';
}

function evensCopies({ weight }: DraftLane, from: DraftHost, to: DraftHost): boolean {
  return (2 * to.copyLoad + weight) * from.threads < (2 * from.copyLoad - weight) * to.threads;
}
