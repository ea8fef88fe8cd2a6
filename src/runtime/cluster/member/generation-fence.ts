import type { Clock } from '../../../base/clock.js';
import { generationOfTerm } from '../../../journal/log/generation.js';
import type { Message } from '../../../raft/messages.js';
import type { ClusterPlan } from '../formation/ports.js';
import type { Directory } from './directory.js';

/** A node that reaches most journal nodes waits this long for the catalogue, and then votes without it. */
const CATALOGUE_WAIT_MS = 3000;

export interface GenerationFenceParts {
  readonly directory: Pick<Directory, 'servedGenerationOf' | 'threadsOf'>;
  readonly clock: Pick<Clock, 'monotonicMs'>;
  plan(): ClusterPlan;
  /** Whether the catalogue's leader has confirmed this node's copy of the catalogue since the start. */
  isPlanConfirmed(): boolean;
}

/** Keeps the generations of a recovered lane apart. A thread learns of a new one from the plan, or from the lane's other copies. */
export class GenerationFence {
  readonly #parts: GenerationFenceParts;
  /** The highest generation that a Raft message has named, by lane. */
  readonly #heard = new Map<number, number>();
  #mayVote = false;
  #majoritySinceMs: number | null = null;

  constructor(parts: GenerationFenceParts) {
    this.#parts = parts;
  }

  generationOf(lane: number): number {
    let generation = this.#begunGenerationOf(lane);
    for (const recovery of this.#parts.plan().recoveries ?? [])
      if (recovery.lane === lane) generation = Math.max(generation, recovery.generation);
    return generation;
  }

  /** Whether this node's copy is to begin the lane's current generation. */
  isChosen(lane: number): boolean {
    const { self, recoveries = [] } = this.#parts.plan();
    return recoveries.some((one) => one.lane === lane && one.node === self && one.generation > this.#begunGenerationOf(lane));
  }

  /** Notes the generation of a message. @returns false if the copy must not get it. */
  admits(lane: number, { type, term }: Message): boolean {
    const generation = generationOfTerm(term);
    if (generation < this.generationOf(lane)) return false;
    if (generation > 0) this.#heard.set(lane, generation);
    if (type !== 'pre-vote') return true;
    this.#mayVote ||= this.#wouldKnowOfRecovery();
    return this.#mayVote;
  }

  #begunGenerationOf(lane: number): number {
    return Math.max(this.#heard.get(lane) ?? 0, this.#parts.directory.servedGenerationOf(lane));
  }

  /** Lost nodes that start again have an old plan, and would elect one of themselves before they hear from the rest of the cluster. */
  #wouldKnowOfRecovery(): boolean {
    const { directory, clock, plan, isPlanConfirmed } = this.#parts;
    const { self, nodes } = plan();
    if (isPlanConfirmed()) return true;
    const journalNodes = nodes.filter(({ roles }) => roles.includes('journal'));
    const heard = journalNodes.filter(({ id }) => id === self || directory.threadsOf(id).length > 0).length;
    if (2 * heard <= journalNodes.length) return false;
    this.#majoritySinceMs ??= clock.monotonicMs();
    return heard === journalNodes.length || clock.monotonicMs() - this.#majoritySinceMs >= CATALOGUE_WAIT_MS;
  }
}
