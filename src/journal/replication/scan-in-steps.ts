import type { Task } from '../../base/task.js';

type Visit<Rest extends unknown[]> = (group: number, index: number, ...rest: Rest) => boolean;
type Scan<Rest extends unknown[]> = (visit: Visit<Rest>, fromGroup: number, fromIndex: number) => void;

/** Scans a segment that nothing writes, and yields after every `count` entries. It ends when `visit` returns false. */
export function* scanInSteps<Rest extends unknown[]>(scan: Scan<Rest>, count: number, visit: Visit<Rest>): Task {
  let [fromGroup, fromIndex] = [0, 0];
  for (;;) {
    let left = count;
    const visitSome: Visit<Rest> = (group, index, ...rest) => {
      if (!visit(group, index, ...rest)) return false;
      fromGroup = group;
      fromIndex = index + 1;
      left -= 1;
      return left > 0;
    };
    scan(visitSome, fromGroup, fromIndex);
    if (left > 0) return;
    yield;
  }
}
