import { Option } from 'commander';
import type { LaneRow } from '../../admin/questions/cluster-lanes.js';
import type { Done } from '../../admin/questions/question.js';
import { BrokerError } from '../../base/errors.js';
import { EXIT } from '../command-line.js';
import { RemoteError } from '../control-client.js';
import { askHealth, type ClusterHealth, lanesText } from './cluster-health.js';
import { bytesText, json } from './columns.js';
import { ProgressLine } from './progress-line.js';
import { pause } from './terminal.js';
import type { RunCall } from './verb.js';

/* Follows a change of the cluster, which goes on in the background whether or not anybody waits. Progress goes to standard error. */

const LOOK_MS = 200;
/** A node whose metadata thread or shards do not answer is asked again for this long. */
const UNAVAILABLE_MS_MAX = 30_000;
/** The node does not run, or is ending because its cluster has removed it. */
const STOPPED_CODES: readonly string[] = ['RMQ-1009', 'RMQ-1015', 'RMQ-1028'];

export interface Progress {
  readonly isDone: boolean;
  /** What is under way and what blocks it, or how it ended. It may be empty at the end. */
  readonly text: string;
}

const PLANNING: Progress = { isDone: false, text: 'waiting for the cluster to place its lanes' };

export function noWait(): Option {
  return new Option('--no-wait', 'return at once; the change goes on in the background');
}

/** Prints the node's answer to a change. @param wait resolves with another sentence when the change is complete. */
export async function showChange({ form, terminal }: RunCall, answer: Done, wait: (() => Promise<string>) | null): Promise<number> {
  if (form !== 'json') await terminal.out(`${answer.text}\n`);
  const outcome = (await wait?.()) ?? '';
  if (terminal.signal.aborted) terminal.err(outcome === '' ? '' : `${outcome}\n`);
  else if (form === 'json') await terminal.out(json(outcome === '' ? answer : { ...answer, outcome }));
  else if (outcome !== '') await terminal.out(`${outcome}\n`);
  return EXIT.ok;
}

/** @param ifStopped how it ended if the node that is asked stops; null if that is a failure. @returns the last text. */
export async function follow(call: RunCall, judge: (health: ClusterHealth) => Progress, ifStopped: string | null = null): Promise<string> {
  const { terminal } = call;
  const line = new ProgressLine(terminal);
  try {
    while (!terminal.signal.aborted) {
      const { isDone, text } = judge(await askPatiently(call));
      if (isDone) return text;
      line.show(text);
      await pause(LOOK_MS, terminal.signal);
    }
    return 'the change goes on in the background; `robust-ctl cluster status` shows it';
  } catch (error) {
    if (ifStopped !== null && hasCode(error, STOPPED_CODES)) return ifStopped;
    throw error;
  } finally {
    line.clear();
  }
}

/** The error may be this program's or the server's. */
function hasCode(error: unknown, codes: readonly string[]): boolean {
  return (error instanceof BrokerError || error instanceof RemoteError) && codes.includes(error.code);
}

/** The threads of a node restart when it joins, and end one after another when it is removed. */
async function askPatiently({ node, terminal }: RunCall): Promise<ClusterHealth> {
  const untilMs = performance.now() + UNAVAILABLE_MS_MAX;
  for (;;) {
    try {
      return await askHealth(node);
    } catch (error) {
      const isUnavailable = hasCode(error, ['RMQ-1024', 'RMQ-1029', 'RMQ-1055']);
      if (!isUnavailable || terminal.signal.aborted || performance.now() >= untilMs) throw error;
    }
    await pause(LOOK_MS, terminal.signal);
  }
}

/** A join is complete when the node serves, its own copies are in sync, and no lane is about to pause for a split or a new leader. */
export function joinProgress({ membership, placement }: ClusterHealth): Progress {
  const { mode, reason, isForming, nodeId } = membership;
  if (mode !== 'member') return { isDone: !isForming, text: reason };
  const self = placement.nodes.find(({ id }) => id === nodeId);
  if (self === undefined || isForming) return { isDone: false, text: 'starting the shards of this node' };
  if (placement.isPlanning === true) return PLANNING;
  const open = placement.lanes.filter(({ state, copies }) => {
    return state === 'no-leader' || copies.some((copy) => copy.node === self.name && copy.isPlanned && copy.state !== 'in-sync');
  });
  if (open.length > 0) return { isDone: false, text: movingText(open) };
  // A split waits for all copies, so it is not waited for while a node is down.
  if (placement.isSplitDue === true && placement.nodes.every(({ isLinked, copies }) => isLinked || copies === 0))
    return { isDone: false, text: 'splitting the lanes' };
  const handingOver = placement.lanes.filter(
    (lane) => lane.copies.every(({ state }) => state === 'in-sync') && !isInPlace(lane, placement.nodes),
  );
  if (handingOver.length > 0) return { isDone: false, text: placingText(handingOver) };
  const split = placement.isSplitPostponed === true ? '; the lanes will split when all nodes have room for that' : '';
  return { isDone: true, text: `this node is a member${self.copies === 0 ? '' : ', and its copies are in sync'}${split}` };
}

/** A departure is complete when the catalogue has removed the node. */
export function leaveProgress({ membership, placement }: ClusterHealth, id: number, name: string): Progress {
  const state = membership.nodes.find((node) => node.id === id)?.state;
  if (state === undefined) return { isDone: true, text: `node ${name} (${id}) has left` };
  if (state !== 'leaving') return { isDone: true, text: `the departure of node ${name} (${id}) was cancelled` };
  const shown = placement.nodes.find((node) => node.id === id)?.name;
  const open = placement.lanes.filter((lane) => lane.state === 'no-leader' || lane.copies.some(({ node }) => node === shown));
  return { isDone: false, text: open.length > 0 ? movingText(open) : `waiting for the cluster to remove ${name}` };
}

/** A move is complete when the lane is where it should be. @param lane null for all lanes. */
export function placementProgress({ placement }: ClusterHealth, lane: number | null): Progress {
  if (placement.isPlanning === true || placement.lanes.length === 0) return PLANNING;
  const open = placement.lanes.filter((row) => (lane === null || row.lane === lane) && !isInPlace(row, placement.nodes));
  if (open.length > 0) return { isDone: false, text: placingText(open) };
  if (lane === null) return { isDone: true, text: `copies of each lane: ${placement.lanes[0].copiesWanted}` };
  const { leader, copies } = placement.lanes.find((row) => row.lane === lane) ?? {};
  if (copies === undefined) return { isDone: false, text: 'splitting the lanes' };
  return { isDone: true, text: `lane ${lane} is led by ${leader}, with copies on ${copies.map(({ node }) => node).join(', ')}` };
}

/** A drain, or its undoing, is complete when all lanes that the node has or gets are where they should be. */
export function drainProgress({ placement }: ClusterHealth, wanted: string): Progress {
  const { nodes, lanes, isPlanning } = placement;
  if (isPlanning === true || lanes.length === 0) return PLANNING;
  const node = nodes.find(({ id }) => String(id) === wanted) ?? nodes.find(({ name }) => name === wanted);
  if (node === undefined) return { isDone: true, text: `node ${wanted} has left` };
  const held = lanes.filter(({ copies }) => copies.some((copy) => copy.node === node.name));
  const open = held.filter((lane) => !isInPlace(lane, nodes) || (node.isDrained === true && lane.leader === node.name));
  if (open.length > 0) return { isDone: false, text: placingText(open) };
  if (node.isDrained !== true) return { isDone: true, text: `node ${node.name} leads ${node.leads} of ${lanes.length} lanes` };
  const kept = held.length === 0 ? '' : `; it keeps its copy of ${lanesText(held)}, which no other node can take`;
  return { isDone: true, text: `node ${node.name} is drained${kept}` };
}

function needsCopying({ state, copies }: LaneRow): boolean {
  return state === 'no-leader' || copies.some((copy) => !copy.isPlanned || (!copy.isVoter && copy.state !== 'in-sync'));
}

/** The lead of a node that is down, partly cut off or has a fault stays with another node, so it is not waited for. */
function isInPlace(lane: LaneRow, nodes: ClusterHealth['placement']['nodes']): boolean {
  const preferred = nodes.find(({ name }) => name === lane.preferredLeader);
  const canLead = preferred?.isLinked === true && !preferred.fault && preferred.isPartlyCutOff !== true;
  return !needsCopying(lane) && (lane.leader === lane.preferredLeader || !canLead);
}

function placingText(lanes: readonly LaneRow[]): string {
  const copying = lanes.filter(needsCopying);
  return copying.length > 0 ? movingText(copying) : `waiting for another node to take the lead of ${lanesText(lanes)}`;
}

function movingText(lanes: readonly LaneRow[]): string {
  let [copiedBytes, totalBytes] = [0, 0];
  const unreachable = new Set<string>();
  for (const { bytes, copies } of lanes)
    for (const copy of copies.filter(({ isPlanned }) => isPlanned)) {
      copiedBytes += copy.copiedBytes;
      totalBytes += copy.state === 'planned' ? (bytes ?? 0) : copy.totalBytes;
      if (copy.state === 'unreachable') unreachable.add(copy.node);
    }
  const leaderless = lanes.filter(({ state }) => state === 'no-leader');
  return [
    `copying ${lanesText(lanes)}${totalBytes === 0 ? '' : `: ${bytesText(copiedBytes)} of ${bytesText(totalBytes)}`}`,
    ...(leaderless.length === 0 ? [] : [`waiting for a leader of ${lanesText(leaderless)}`]),
    ...(unreachable.size === 0 ? [] : [`unreachable: ${[...unreachable].join(', ')}`]),
  ].join('; ');
}
