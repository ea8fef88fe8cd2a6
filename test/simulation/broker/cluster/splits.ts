import { isDeepStrictEqual } from 'node:util';
import { SeededRandom } from '../../../../src/base/random.js';
import type { SplitProgress } from '../../../../src/journal/placement.js';
import {
  canSplit,
  firstStepOf,
  nextStepOf,
  nodesWithoutRoom,
  type SplitStep,
  STEP_MS,
} from '../../../../src/runtime/cluster/formation/lane-splits.js';
import type { ClusterPlan } from '../../../../src/runtime/cluster/formation/ports.js';
import type { History } from '../history.js';
import { GROUPS } from '../modes/modes.js';
import type { Plan, Step } from '../plan.js';
import type { Actor } from '../scheduler.js';
import type { ClusterNode } from './node.js';

/** A split waits for all copies to be in sync, and checks that so many times. */
const TRIES = 400;
/** An undisturbed split takes less than the first time, and the leads are balanced again after the second. */
const SPLIT_MS = 700;
const AFTERMATH_MS = 6000;
/** More lanes only make a run slower. */
const LANES_MAX = 9;

/** Adds splits to a plan, each just before one of its steps. */
export function withSplits(plan: Plan): Plan {
  const random = new SeededRandom(plan.seed + 0x5911);
  const splits = Array.from({ length: 1 + random.below(2) }, (): Step => {
    const atMs = Math.max(0, plan.steps[random.below(plan.steps.length)].atMs - random.below(SPLIT_MS));
    return { kind: 'split-lanes', factor: 2 + random.below(2), kills: [0, 0, 1, 1, 3][random.below(5)], atMs };
  });
  return { ...plan, steps: [...plan.steps, ...splits].sort((left, right) => left.atMs - right.atMs) };
}

interface SplitCluster {
  nodes(): readonly ClusterNode[];
  replan(): void;
}

/** The number of lanes that the simulated catalogue has. */
export class Splits {
  lanes: number;
  split: SplitProgress | undefined;
  isUnderWay = false;
  /** The number of splits that have not happened yet. */
  waiting = 0;
  readonly #actor: Actor;
  readonly #history: History;
  readonly #cluster: SplitCluster;

  constructor(actor: Actor, history: History, lanes: number, cluster: SplitCluster) {
    this.lanes = lanes;
    this.#actor = actor;
    this.#history = history;
    this.#cluster = cluster;
  }

  async take({ factor, kills }: Extract<Step, { kind: 'split-lanes' }>): Promise<void> {
    const actor = this.#actor;
    this.waiting += 1;
    const target = (): number => Math.min(GROUPS, this.lanes * (factor * this.lanes > LANES_MAX ? 2 : factor));
    for (let tries = 0; tries < TRIES && !this.#canSplit(target()); tries += 1) await actor.sleep(50);
    if (this.#canSplit(target()) && 2 * this.lanes <= LANES_MAX) {
      const plan = this.#cluster.nodes()[0].process.shards.cluster.plan as ClusterPlan;
      this.#history.splits += 1;
      // After a kill a split may take long, and the planner then moves lanes meanwhile.
      this.isUnderWay = kills === 0;
      await this.#step(firstStepOf(plan, target()), kills);
      while (this.split !== undefined) {
        await actor.sleep(STEP_MS);
        const view = this.#cluster.nodes().find(({ isServing }) => isServing)?.process.shards.cluster;
        const step = view !== undefined && isDeepStrictEqual(view.plan?.split, this.split) ? nextStepOf(view) : null;
        if (step !== null) await this.#step(step, actor.random.below(2) * kills);
      }
      this.isUnderWay = false;
      this.#cluster.replan();
    }
    this.waiting -= 1;
  }

  async #step({ lanes, split }: SplitStep, kills: number): Promise<void> {
    const actor = this.#actor;
    this.lanes = lanes;
    this.split = split;
    actor.scheduler.trace?.(`the lanes split into ${lanes}${split === undefined ? '' : `; ${split.begun} of ${split.from} have begun`}`);
    this.#history.faults.push({ kind: kills > 0 ? 'kill-node' : 'move-leads', fromMs: actor.nowMs, toMs: actor.nowMs + AFTERMATH_MS });
    this.#cluster.replan();
    const nodes = this.#cluster.nodes();
    for (let kill = 0; kill < kills; kill += 1)
      actor.after(actor.random.below(SPLIT_MS), () => nodes[actor.random.below(nodes.length)].kill(true, 0));
    await actor.sleep(SPLIT_MS);
  }

  #canSplit(to: number): boolean {
    const isReady = ({ isServing, process }: ClusterNode): boolean => {
      const view = process.shards.cluster;
      return isServing && view.plan?.lanes.length === this.lanes && canSplit(view) && nodesWithoutRoom(view, view.plan, to).length === 0;
    };
    return this.split === undefined && !this.isUnderWay && this.#cluster.nodes().every(isReady);
  }
}
