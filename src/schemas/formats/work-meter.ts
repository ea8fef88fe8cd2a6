/** The nesting of schemas and of binary payloads. */
export const DEPTH_MAX = 100;

const STEPS_MIN = 2000;
const STEPS_PER_BYTE = 64;
const STEPS_MAX = 2_000_000;

/** Counts work instead of time, so that a message gets the same verdict on every node and under any load. */
export class WorkMeter {
  #left = STEPS_MAX;

  /** Small payloads get a small budget, because one batch can hold many of them. */
  begin(payloadBytes: number, schemaSteps = 0): this {
    this.#left = Math.min(STEPS_MAX, STEPS_MIN + schemaSteps + STEPS_PER_BYTE * payloadBytes);
    return this;
  }

  spend(steps: number): void {
    this.#left -= steps;
    if (this.#left < 0) throw new Error('the check exceeds the limit of work');
  }
}

export function checkDepth(depth: number): void {
  if (depth > DEPTH_MAX) throw new Error(`the nesting is deeper than ${DEPTH_MAX} levels`);
}
