import type { EventLoop } from '../../base/event-loop.js';
import type { Supervisor } from './supervisor.js';

/** Waits for what the phases of the shards decide. One at a time. @returns false if the time was over first. */
export function untilShards(supervisor: Supervisor, condition: () => boolean, timeoutMs: number, loop: EventLoop): Promise<boolean> {
  return new Promise((resolve) => {
    const end = (result: boolean): void => {
      timer?.cancel();
      supervisor.onChange = () => {};
      resolve(result);
    };
    const timer = Number.isFinite(timeoutMs) ? loop.after(timeoutMs, () => end(false)) : null;
    supervisor.onChange = () => {
      if (condition()) end(true);
    };
    supervisor.onChange();
  });
}
