import type { CopyReport, LaneReport } from '../../../../src/runtime/cluster/member/ports.js';

/** The report of a lane that serves. @param copies the state of the copy on each node. */
export function reportOf(leader: number, copies: Readonly<Record<number, CopyReport['state']>>, lane = 0): LaneReport {
  return {
    ...{ lane, leader, term: 1, isServing: true, bytes: 4096 },
    copies: Object.entries(copies).map(([node, state]) => ({
      ...{ node: Number(node), state, isVoter: state !== 'filling', lagEntries: state === 'behind' ? 7 : 0 },
      ...(state === 'filling' ? { copiedBytes: 1024, totalBytes: 4096 } : { copiedBytes: 0, totalBytes: 0 }),
    })),
  };
}
