import { getEnvironmentData, setEnvironmentData } from 'node:worker_threads';
import { assert } from '../base/assert.js';
import { loadNative, type NativeBinding, type NativeWaker } from '../native/binding.js';

/** How threads wait on a cell and wake each other. It is passed in, so that a simulator can decide when a thread wakes. */
export interface CellWaits {
  /**
   * Calls `onWoken` after the next `notify`. A `notify` that came just before this call may count too.
   * @returns false, and does not wait, if the cell does not hold `expected`.
   */
  wait(cells: Int32Array, cell: number, expected: number, onWoken: () => void): boolean;
  notify(cells: Int32Array, cell: number): void;
  /** Frees what the waits with this callback have taken. */
  forget?(onWoken: () => void): void;
}

export const ATOMIC_WAITS: CellWaits = {
  wait(cells, cell, expected, onWoken) {
    const wait = Atomics.waitAsync(cells, cell, expected);
    if (wait.async) void wait.value.then(onWoken);
    else assert(wait.value === 'not-equal', 'a wait without a timeout begins or finds the cell changed');
    return wait.async;
  },
  notify: (cells, cell) => void Atomics.notify(cells, cell),
};

/** Wakes the event loop directly. Each callback belongs to one cell, and listens from its first wait on, so no `notify` is lost. */
function nativeWaits({ Waker, wakeCell }: NativeBinding): CellWaits {
  const wakers = new Map<() => void, NativeWaker>();
  return {
    wait(cells, cell, expected, onWoken) {
      if (!wakers.has(onWoken)) wakers.set(onWoken, new Waker(cells, cell, onWoken));
      return Atomics.load(cells, cell) === expected;
    },
    notify: wakeCell,
    forget(onWoken) {
      wakers.get(onWoken)?.close();
      wakers.delete(onWoken);
    },
  };
}

const KIND_KEY = 'robustmq.waits';
let waits: CellWaits | null = null;

/** The two kinds do not hear each other. So a thread inherits the main thread's choice, also if the addon was built or removed meanwhile. */
export function systemWaits(): CellWaits {
  if (waits !== null) return waits;
  const inherited = getEnvironmentData(KIND_KEY);
  const native = inherited === 'atomic' ? null : loadNative();
  const isNative = native !== null && !('unavailable' in native);
  if (inherited === 'native' && !isNative) throw new Error('the addon that the other threads use cannot be loaded any more');
  setEnvironmentData(KIND_KEY, isNative ? 'native' : 'atomic');
  waits = isNative ? nativeWaits(native) : ATOMIC_WAITS;
  return waits;
}
