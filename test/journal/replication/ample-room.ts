import type { ReplicaHost } from '../../../src/journal/replication/ports.js';

/** The part of a replica's host for disks that never fill, and fills without a speed limit. */
export const AMPLE_ROOM: Pick<ReplicaHost, 'disks' | 'pace'> = {
  disks: {
    reserveBytes: () => 0,
    ownFreeBytes: () => Number.POSITIVE_INFINITY,
    announcedFreeBytes: () => Number.POSITIVE_INFINITY,
    usableBytes: () => Number.POSITIVE_INFINITY,
    isOutOfRoom: () => false,
    mayBeInSync: () => true,
  },
  pace: { wait: (_bytes, _isTooSlow, resume) => resume(), end: () => {} },
};
