import * as z from 'zod';
import { count, DAY, duration, MIB, SECOND, size } from './forms.js';

/* Settings of what looks after access: clients that come and go too often, and the log of what somebody may ask about one day. */

const MINUTE = 60 * SECOND;

export const FLAPPING_SCHEMA = z.strictObject({
  enabled: z.boolean().default(false).describe('Ban clients that connect too often'),
  connects_max: count(15, 1, 1_000_000, 'Connects that one client may make to one node within the window'),
  window: duration(MINUTE, SECOND, DAY, 'Period over which connects are counted'),
  ban_time: duration(5 * MINUTE, SECOND, 365 * DAY, 'Length of the ban, on all nodes'),
});

export const AUDIT_SCHEMA = z.strictObject({
  enabled: z.boolean().default(true).describe('Write refused requests and changes by operators to data_path/audit'),
  file_bytes_max: size(64 * MIB, 4096, 2 ** 40, 'Size at which a new audit file is started'),
  files_max: count(50, 2, 1_000_000, 'Audit files that are kept; the oldest is deleted first'),
});
