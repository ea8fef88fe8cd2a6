import type { Clock } from '../../base/clock.js';
import type { Logger } from '../../base/logger.js';
import type { Random } from '../../base/random.js';
import type { Lane } from '../log/lane.js';
import type { PackTools } from './pack-object.js';
import type { TieringLimits } from './ports.js';

/** The dependencies that upload, eviction and collection share. */
export interface TieringTools extends PackTools {
  /** The lanes on the disk. */
  readonly lanes: readonly Lane[];
  readonly limits: () => TieringLimits;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
}
