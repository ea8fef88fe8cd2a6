import { INDEX_NUMBERS_TABLE, INDEX_TABLE } from '../index/definitions.js';
import { REMAINS_TABLE } from '../index/remains.js';
import { MANIFEST_TABLE } from '../remote/manifest.js';
import { KEPT_TABLE } from './kept-records.js';
import { WHOLE_TABLE } from './partition.js';
import { STARTS_TABLE } from './retention.js';
import { SEQUENCE_TABLE } from './sequence-mark.js';

/** See ../direct/epochs.ts. */
export const DIRECT_OWN_TABLE = 'direct-own';

/**
 * These tables describe what the journal has already done to its memory and its segments, so they keep their changes when a group is
 * reopened. That is safe: none of them says that a record exists which was not committed before.
 */
export const HOUSEKEEPING_TABLES: ReadonlySet<string> = new Set([
  SEQUENCE_TABLE,
  STARTS_TABLE,
  WHOLE_TABLE,
  DIRECT_OWN_TABLE,
  INDEX_TABLE,
  INDEX_NUMBERS_TABLE,
  REMAINS_TABLE,
  ...Object.values(KEPT_TABLE),
  ...Object.values(MANIFEST_TABLE),
]);

/** Its one row says nothing. Writing it makes an entry. */
export const LEAD_TABLE = 'lead';
