import type { SourceType } from '../ports.js';

export const SOURCE_TYPES: readonly SourceType[] = [];
