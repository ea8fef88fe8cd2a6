import { frontNumber, nodeOfFront } from '../../../base/shard-numbers.js';
import { generationOfTerm } from '../../../journal/log/generation.js';
import { laneCountAt, lanesOfPlan, shapeOfPlan } from '../../../journal/placement.js';
import type { CopyFacts } from '../../../journal/replication/forced-recovery.js';
import { newLanesOf } from '../../../journal/replication/split-row.js';
import type { NodeId } from '../../../raft/messages.js';
import type { ClusterView } from '../member/ports.js';
import type { ClusterPlan } from './ports.js';

/* Finds the copies of lanes on the reachable nodes, and decides which of them a lane without a majority is recovered from. */

const ANSWER_MS_MAX = 5000;

export interface SurvivingCopy extends CopyFacts {
  readonly lane: number;
  readonly node: NodeId;
}

export interface CopySurvey {
  /** The copies that have a Raft log, best first. */
  readonly copies: readonly SurvivingCopy[];
  /** Reachable journal nodes that have not told all their copies. */
  readonly silent: readonly NodeId[];
}

export type SurveyedCluster = Pick<ClusterView, 'isLinked' | 'fronts' | 'askShard'>;

export async function surveyCopies(cluster: SurveyedCluster, plan: ClusterPlan): Promise<CopySurvey> {
  const nodes = plan.nodes.filter(({ id, roles }) => roles.includes('journal') && cluster.isLinked(id));
  const expected = nodes.flatMap(({ id, threads = 1 }) => Array.from({ length: threads }, (_, thread) => frontNumber(id, thread)));
  const announced = cluster.fronts().filter((front) => nodes.some(({ id }) => id === nodeOfFront(front)));
  const fronts = [...new Set([...expected, ...announced])];
  const answers = await Promise.all(fronts.map((front) => askFront(cluster, front)));
  const copies = answers.flatMap((answer, at) =>
    (answer ?? []).map(([lane, facts]) => ({ ...facts, lane, node: nodeOfFront(fronts[at]) })),
  );
  return {
    copies: copies.filter(({ lastIndex }) => lastIndex > 0).sort(compareCopies),
    silent: [...new Set(fronts.filter((_, at) => answers[at] === null).map(nodeOfFront))],
  };
}

/** Returns the reason why a lane without a leader must not be recovered now, or null. @param chosen defaults to the best copy. */
export function obstacleToRecovery(plan: ClusterPlan, survey: CopySurvey, lane: number, chosen?: SurvivingCopy): string | null {
  const silent = plan.nodes.filter(({ id }) => survey.silent.includes(id)).map(({ name }) => name);
  if (silent.length > 0) return `${silent.join(', ')} did not respond, and may have a better copy`;
  const copies = survey.copies.filter((copy) => copy.lane === lane);
  if (copies.length === 0) return 'no reachable node has a readable copy';
  const unborn = unbornLanesOf(plan, chosen ?? copies[0]);
  const newer = survey.copies.find((copy) => unborn.includes(copy.lane));
  if (newer !== undefined) return `the copy is from before a split, and would replace the newer lane ${newer.lane}`;
  const recovery = plan.recoveries?.find((one) => one.lane === lane);
  const current = copies.filter(({ lastTerm }) => generationOfTerm(lastTerm) >= (recovery?.generation ?? 0));
  if (current.length === 0) return null;
  const { voters } = current[0];
  const able = current.filter(({ node, isIntact }) => isIntact && voters.includes(node));
  return 2 * able.length > voters.length ? 'a majority of its copies is reachable, and can elect a leader without a loss' : null;
}

/** The lanes that the copy still has to split off. They begin in its generation. */
export function unbornLanesOf(plan: ClusterPlan, copy: SurvivingCopy): number[] {
  return newLanesOf(copy.lane, { from: Math.max(copy.lanes, plan.firstLanes), to: laneCountAt(copy.lane, shapeOfPlan(plan)) });
}

/** Generations count through the whole cluster, because a lane inherits the generation of the lane that it was split from. */
export function nextGeneration(known: readonly { readonly generation: number }[]): number {
  return known.reduce((highest, { generation }) => Math.max(highest, generation), 0) + 1;
}

/** The lanes of which this node has no intact copy while another reachable node has a better one. A silent node counts as planned. */
export function lanesKeptElsewhere(plan: ClusterPlan, { copies, silent }: CopySurvey): { lane: number; node: NodeId }[] {
  const { self } = plan;
  return lanesOfPlan(plan).flatMap((lane) => {
    const { replicas } = plan.lanes[lane];
    const found = copies.filter((copy) => copy.lane === lane);
    const presumed = replicas.filter((node) => silent.includes(node));
    if (presumed.includes(self) || found.some(({ node, isIntact }) => node === self && isIntact)) return [];
    const node = presumed.at(0) ?? found.at(0)?.node ?? self;
    return node === self ? [] : [{ lane, node }];
  });
}

/** Within the latest generation, an intact copy comes before a damaged one, and then the logs are compared as in an election. */
function compareCopies(left: SurvivingCopy, right: SurvivingCopy): number {
  return (
    generationOfTerm(right.lastTerm) - generationOfTerm(left.lastTerm) ||
    Number(right.isIntact) - Number(left.isIntact) ||
    right.lastTerm - left.lastTerm ||
    right.lastIndex - left.lastIndex ||
    left.node - right.node
  );
}

/** The result of the query `lane-copies`. */
type LocalCopies = readonly (readonly [lane: number, facts: CopyFacts])[];

function askFront(cluster: SurveyedCluster, front: number): Promise<LocalCopies | null> {
  return new Promise((resolve) => {
    const deadline = setTimeout(resolve, ANSWER_MS_MAX, null);
    cluster.askShard(front, { kind: 'lane-copies' }, (answer) => {
      clearTimeout(deadline);
      resolve(answer?.fault === null ? (answer.body as LocalCopies) : null); // The query determines the type.
    });
  });
}
