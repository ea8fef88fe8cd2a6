/** So many steps of routing take about 30 ms. */
const TURN_STEPS_MAX = 300_000;

/** Counts the steps of all routings in a turn. A few bytes can bring a costly routing, so limits on input alone do not bound a turn. */
export class RoutingBudget {
  readonly #turnBeganMs: () => number;
  #countedTurnMs = 0;
  #steps = 0;

  constructor(turnBeganMs: () => number) {
    this.#turnBeganMs = turnBeganMs;
  }

  get isSpent(): boolean {
    return this.#steps > TURN_STEPS_MAX && this.#countedTurnMs === this.#turnBeganMs();
  }

  spend(steps: number): void {
    const turnMs = this.#turnBeganMs();
    this.#steps = turnMs === this.#countedTurnMs ? this.#steps + steps : steps;
    this.#countedTurnMs = turnMs;
  }
}
