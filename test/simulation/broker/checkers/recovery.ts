import { type History, NEVER } from '../history.js';
import type { Finding } from './finding.js';

/** Once the faults are over and there is room, a cluster heals by itself within a bounded time, and its disks hold little more than its data. */
export function checkRecovery({ unrecovered }: History): Finding[] {
  return unrecovered.map((text) => ({ kind: text.split(':')[0], text, fromMs: 0, toMs: NEVER }));
}
