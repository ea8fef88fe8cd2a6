import type { Clock } from '../../../base/clock.js';
import type { Logger } from '../../../base/logger.js';
import type { Sightings } from '../../../storage/objects/probe.js';
import type { StoreFault } from './status.js';

const CHECK_MS = 60_000;
/** After a refusal, or a check that no node answered, the next check comes sooner. */
const RECHECK_MS = 5000;

/** Asks the other journal nodes whether their stores have an object. It never rejects. */
export type AskOtherNodes = (name: string) => Promise<Sightings>;

/**
 * Checks that the other nodes see the objects that this node uploads. Eviction removes the local records of all nodes, so a store that
 * only one node can read must never enter the manifest. The majority decides: one node with a wrong URL stops only its own uploads.
 */
export class SharingCheck {
  /** Null unless the last check found that this node has another store than the majority. */
  fault: StoreFault | null = null;
  readonly #ask: AskOtherNodes;
  readonly #clock: Clock;
  readonly #log: Logger;
  #hasPassed = false;
  #checking: Promise<void> | null = null;
  #nextCheckMs = Number.NEGATIVE_INFINITY;

  constructor(ask: AskOtherNodes, clock: Clock, log: Logger) {
    this.#ask = ask;
    this.#clock = clock;
    this.#log = log;
  }

  get isDue(): boolean {
    return this.#clock.monotonicMs() >= this.#nextCheckMs;
  }

  /** Checks a new object if a check is due. Once a check has passed, later ones run in the background and delay no upload. */
  async onUploaded(name: string): Promise<void> {
    if (this.isDue) this.#checking ??= this.#check(name);
    if (!this.#hasPassed) await this.#checking;
  }

  async #check(name: string): Promise<void> {
    const { seenBy, missedBy } = await this.#ask(name);
    const isAnswered = seenBy.length + missedBy.length > 0;
    if (isAnswered) this.#judge(seenBy, missedBy);
    this.#hasPassed = this.fault === null;
    this.#nextCheckMs = this.#clock.monotonicMs() + (isAnswered && this.#hasPassed ? CHECK_MS : RECHECK_MS);
    this.#checking = null;
  }

  #judge(seenBy: readonly string[], missedBy: readonly string[]): void {
    const finding = `the uploads of this node are not in the store of ${missedBy.join(', ')}`;
    const advice = 'Give all nodes the same storage.remote.url; a folder must be one that they share';
    // This node sees its own object, which breaks the tie.
    if (seenBy.length >= missedBy.length) {
      if (missedBy.length > 0) this.#log.warn('storage.unshared', `${finding}. ${advice}`);
      this.fault = null;
      return;
    }
    const message = `${finding}, so it uploads nothing. ${advice}`;
    if (this.fault?.message === message) return;
    this.#log.error('storage.unshared', message);
    this.fault = { fault: 'foreign', message, atMs: this.#clock.nowMs() };
  }
}
