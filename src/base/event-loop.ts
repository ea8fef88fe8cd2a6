export interface Timer {
  cancel(): void;
}

/** The event loop of a thread. It is passed in, so that a simulator can decide what runs when. */
export interface EventLoop {
  /** Runs `run` in a later round of the loop, after sockets and timers have been served. */
  soon(run: () => void): void;
  after(delayMs: number, run: () => void): Timer;
  every(periodMs: number, run: () => void): Timer;
}

/** The event loop of Node.js. */
export const SYSTEM_LOOP: EventLoop = {
  soon: (run) => void setImmediate(run),
  after(delayMs, run) {
    const timer = setTimeout(run, delayMs);
    return { cancel: () => clearTimeout(timer) };
  },
  every(periodMs, run) {
    const timer = setInterval(run, periodMs);
    return { cancel: () => clearInterval(timer) };
  },
};
