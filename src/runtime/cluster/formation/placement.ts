import { assert } from '../../../base/assert.js';
import type { LanePlacement, PlanNode } from './ports.js';

/*
  Where the copies of each lane should be until the catalogue has a placement (planner.ts). Every node computes this and must get the same
  result, so the algorithm must not change.

  Rendezvous hashing gives each lane its favourite nodes, which mostly stay the same when a node joins or leaves. Then copies and leads move
  from nodes that have many to nodes that have few, until the counts are even.
*/

interface Host {
  readonly id: number;
  /** A node without a zone counts as a zone of its own. */
  readonly zone: string;
  readonly copies: Set<Lane>;
  readonly leads: Set<Lane>;
}

interface Lane {
  readonly number: number;
  hosts: Host[];
}

/** Whether new copies may be placed on the node. */
export function takesCopies({ roles, state }: Pick<PlanNode, 'roles' | 'state'>): boolean {
  return roles.includes('journal') && (state === 'joining' || state === 'active');
}

/** Each lane gets `replicas` copies, or one on every node that takes copies if there are fewer. There must be such a node. */
export function placeLanes(nodes: readonly PlanNode[], lanes: number, replicas: number): LanePlacement[] {
  const hosts = nodes
    .filter(takesCopies)
    .map(({ id, zone }): Host => ({ id, zone: zone === '' ? `\0${id}` : zone, copies: new Set(), leads: new Set() }))
    .sort((a, b) => a.id - b.id);
  assert(hosts.length > 0 && replicas > 0, 'a lane has at least one copy');
  const all = Array.from({ length: lanes }, (_, number) => favouritesOf(number, hosts, Math.min(replicas, hosts.length)));
  while (moveOneCopy(hosts));

  // Of two copies only one votes. With all leads on one node, the cluster survives the loss of the other.
  const isPair = hosts.length === 2 && replicas > 1;
  for (const lane of all) (isPair ? hosts[0] : rankedFor(lane.number, lane.hosts)[0]).leads.add(lane);
  if (!isPair) while (moveOneLead(hosts));

  return all.map((lane) => ({
    replicas: lane.hosts.map(({ id }) => id).sort((a, b) => a - b),
    leader: (lane.hosts.find(({ leads }) => leads.has(lane)) ?? lane.hosts[0]).id,
  }));
}

/** Takes the best-ranked node of a zone that has the fewest copies of the lane, until there are enough. */
function favouritesOf(number: number, hosts: readonly Host[], count: number): Lane {
  const lane: Lane = { number, hosts: [] };
  const ranked = rankedFor(number, hosts);
  while (lane.hosts.length < count) {
    const next = ranked
      .filter((host) => !host.copies.has(lane))
      .reduce((best, host) => (copiesInZone(lane.hosts, host) < copiesInZone(lane.hosts, best) ? host : best));
    lane.hosts.push(next);
    next.copies.add(lane);
  }
  return lane;
}

/** Moves the copy that loses the least rank, and never into a zone that has more of its lane. @returns false if the counts are even. */
function moveOneCopy(hosts: readonly Host[]): boolean {
  const byLoad = hosts.toSorted((a, b) => b.copies.size - a.copies.size);
  for (const from of byLoad) {
    const lighter = byLoad.filter(({ copies }) => copies.size < from.copies.size - 1);
    let best: { readonly lane: Lane; readonly to: Host; readonly loss: number } | null = null;
    for (const lane of from.copies) {
      const others = lane.hosts.filter((host) => host !== from);
      for (const to of lighter) {
        if (to.copies.has(lane) || copiesInZone(others, to) > copiesInZone(others, from)) continue;
        const loss = scoreOf(lane.number, from) - scoreOf(lane.number, to);
        if (best === null || loss < best.loss) best = { lane, to, loss };
      }
    }
    if (best === null) continue;
    const { lane, to } = best;
    lane.hosts = lane.hosts.map((host) => (host === from ? to : host));
    from.copies.delete(lane);
    to.copies.add(lane);
    return true;
  }
  return false;
}

/** @returns false if no node can pass a lead to one that has at least two fewer. */
function moveOneLead(hosts: readonly Host[]): boolean {
  return hosts.toSorted((a, b) => b.leads.size - a.leads.size).some(passLeadOn);
}

/** A lead can only go to a node with a copy, so this searches for the shortest chain of such moves. */
function passLeadOn(start: Host): boolean {
  const reached = new Map<Host, { readonly from: Host; readonly lane: Lane } | null>([[start, null]]);
  for (const host of reached.keys()) {
    if (host.leads.size >= start.leads.size - 1) {
      for (const lane of host.leads) for (const next of lane.hosts) if (!reached.has(next)) reached.set(next, { from: host, lane });
      continue;
    }
    for (let to = host, step = reached.get(to); step; to = step.from, step = reached.get(to)) {
      step.from.leads.delete(step.lane);
      to.leads.add(step.lane);
    }
    return true;
  }
  return false;
}

function copiesInZone(holders: readonly Host[], { zone }: Host): number {
  return holders.reduce((count, holder) => (holder.zone === zone ? count + 1 : count), 0);
}

function rankedFor(lane: number, hosts: readonly Host[]): Host[] {
  return hosts.toSorted((a, b) => scoreOf(lane, b) - scoreOf(lane, a) || a.id - b.id);
}

/** The finaliser of MurmurHash3, over both numbers. */
function scoreOf(lane: number, { id }: Host): number {
  let hash = Math.imul(lane + 1, 0x9e37_79b1) ^ Math.imul(id, 0x7feb_352d);
  hash = Math.imul(hash ^ (hash >>> 16), 0x85eb_ca6b);
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2_ae35);
  return (hash ^ (hash >>> 16)) >>> 0;
}
