import assert from 'node:assert/strict';
import { SystemClock } from '../../../src/base/clock.js';
import { SYSTEM_LOOP } from '../../../src/base/event-loop.js';
import { SILENT_LOGGER } from '../../../src/base/logger.js';
import { SeededRandom } from '../../../src/base/random.js';
import { REPLICA_LIMITS } from '../../../src/journal/replication/limits.js';
import type { ReplicaHost } from '../../../src/journal/replication/ports.js';
import { type LaneDisks, openLaneDisks } from '../../../src/runtime/cluster/member/lane-disks.js';
import { writeShape } from '../../../src/runtime/core/data-directory/journal-shape.js';
import type { Settings } from '../../../src/settings/schema.js';
import { AMPLE_ROOM } from './ample-room.js';
import { NO_SPLIT } from './no-split.js';

export function setFormat(dataPath: string, format: number): void {
  writeShape(dataPath, format, { groups: 2, groupLanes: 1, lanes: 1 });
}

/** Opens the stores of a data directory with the options that a member uses. */
export function disksAt(dataPath: string): LaneDisks {
  return openLaneDisks({ data_path: dataPath, journal: { flush_deadline: 60_000 } } as Settings, SILENT_LOGGER);
}

export const SELF = 1;
/** The host of a copy that reaches no other node. */
export const HOST: ReplicaHost = {
  self: SELF,
  ...NO_SPLIT,
  network: {
    send: () => {},
    tell: () => {},
    isReachable: () => false,
    isStopping: () => false,
    isPartlyCutOff: () => false,
    isDamaged: () => false,
    faultOf: () => null,
    knowsAllClocks: () => true,
  },
  limits: { ...REPLICA_LIMITS, applyDelayMs: 0 },
  clock: new SystemClock(),
  loop: SYSTEM_LOOP,
  random: new SeededRandom(1),
  log: SILENT_LOGGER,
  placement: () => ({ replicas: [SELF], leader: SELF }),
  acceptsLoss: () => false,
  ...AMPLE_ROOM,
  serve: () => ({ beginDraining: () => {}, isDrained: true, beginClosing: () => {}, isQuiet: true, end: () => {} }),
  onFault: (error) => assert.fail(error),
};
