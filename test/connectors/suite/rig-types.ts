import type { RigType } from './rig.js';

export const RIG_TYPES: readonly RigType[] = [];
