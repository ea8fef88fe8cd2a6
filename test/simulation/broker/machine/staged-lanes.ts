import type { StagedLanes } from '../../../../src/runtime/core/data-directory/staged-lanes.js';
import type { MemoryDisk } from '../../../../src/storage/memory-disk.js';
import type { SegmentStore } from '../../../../src/storage/ports.js';

/** The directories of new lanes on a simulated disk. Each is two stores, which are renamed together. */
export function stagedLanesOf(disks: Map<string, MemoryDisk>, open: (name: string) => SegmentStore): StagedLanes {
  const move = (lane: number, from: string, to: string | null): void => {
    for (const name of [`lane-${lane}`, `raft-${lane}`]) {
      const disk = disks.get(from + name);
      disks.delete(from + name);
      if (disk !== undefined && to !== null) disks.set(to + name, disk);
    }
  };
  return {
    stage: async (lane, write) => {
      if (disks.has(`staged lane-${lane}`) || disks.has(`lane-${lane}`)) return;
      move(lane, 'staging ', null);
      try {
        const stores = [open(`staging lane-${lane}`), open(`staging raft-${lane}`)] as const;
        await write(...stores).finally(() => Promise.all(stores.map((store) => store.close())));
        move(lane, 'staging ', 'staged ');
      } finally {
        move(lane, 'staging ', null);
      }
    },
    stateOf: (lane) => (['staging', 'staged'] as const).find((state) => disks.has(`${state} lane-${lane}`)) ?? 'none',
    adopt: (lane) => move(lane, 'staged ', ''),
    discard: (lane) => move(lane, 'staged ', null),
  };
}
