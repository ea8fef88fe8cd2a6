import { GrowthMeter } from '../../../base/growth-meter.js';
import { MACHINE } from '../../../base/machine.js';

/** The node has all time to spare while it uses less than the first share of its processors, and none from the second on. */
const CALM_SHARE = 0.3;
const PEAK_SHARE = 0.6;
const PERIOD_MS = 250;

/** Tells background work how much CPU time the node can spare. */
export class SpareCpu {
  readonly #meter = new GrowthMeter(PERIOD_MS, performance.now(), cpuSeconds());
  /** The share of the node's processors that the process used when it was last measured. */
  #usedShare = 0;

  /** From 0 at a peak to 1. */
  share(): number {
    const usedCpus = this.#meter.perSecond(performance.now(), cpuSeconds());
    if (usedCpus !== null) this.#usedShare = usedCpus / MACHINE.cpus;
    return Math.max(0, Math.min(1, (PEAK_SHARE - this.#usedShare) / (PEAK_SHARE - CALM_SHARE)));
  }
}

function cpuSeconds(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1e6;
}
