/** How long the loop of a thread has waited and worked since the thread began, in milliseconds. */
export interface LoopTime {
  readonly idle: number;
  readonly active: number;
}

/** Which part of the time a thread's loop was busy. */
export class BusyMeter {
  #before: LoopTime = { idle: 0, active: 0 };

  /** @returns from 0 to 1, since the last call. */
  ratio(now: LoopTime): number {
    // A thread that was replaced begins anew.
    const before = now.active < this.#before.active || now.idle < this.#before.idle ? { idle: 0, active: 0 } : this.#before;
    this.#before = now;
    const active = now.active - before.active;
    const all = active + now.idle - before.idle;
    return all > 0 ? active / all : 0;
  }
}
