import * as z from 'zod';
import type { Infer } from '../../settings/infer.js';
import { DONE, defineQuestion, nodeField, openObject, silenceFields } from './question.js';

/** The number of results that a node keeps, and that `backup-status` returns. */
export const BACKUP_RESULTS_MAX = 20;

/** It is also stored, in `data_path/backups.json`. */
export const BACKUP_ROW = openObject({
  id: z.string(),
  node: nodeField,
  kind: z.enum(['full', 'incremental']),
  location: z.string().describe('Where robust-ctl stores the backup; `-` is its standard output; empty if unknown'),
  state: z
    .enum(['copying', 'interrupted', 'sent', 'saved', 'failed'])
    .describe('`interrupted`: robust-ctl may still continue it. `sent`: all is copied, but not verified. `saved`: it is verified'),
  startedAtMs: z.number(),
  endedAtMs: z.number().nullable(),
  copiedBytes: z.number(),
  storedBytes: z.number().optional().describe('Size of a saved backup; an incremental one stores less than is copied'),
  expectedBytes: z.number().describe('An estimate, which is never below `copiedBytes`'),
  resumes: z.int().describe('How often the backup went on after an interruption'),
  error: z.string().describe('Why it failed or was interrupted; otherwise empty'),
});
export type BackupRow = Infer<typeof BACKUP_ROW>;

export const BACKUP_STATUS = defineQuestion({
  name: 'backup-status',
  summary: 'Shows the progress of the running backup, and the latest results',
  asks: z.strictObject({}),
  answers: openObject({
    running: BACKUP_ROW.nullable(),
    latest: z.array(BACKUP_ROW).describe('The other backups, newest first'),
    ...silenceFields,
  }),
  http: { method: 'GET', path: '/backups' },
  role: 'viewer',
  tenantScope: 'none',
  isAudited: false,
});

export const NODE_RESUME = defineQuestion({
  name: 'node-resume',
  summary: 'Starts the connectors and bridges that `robust-server restore` has paused, on all nodes',
  asks: z.strictObject({}),
  answers: DONE,
  http: { method: 'POST', path: '/node/resume' },
  role: 'admin',
  tenantScope: 'none',
  isAudited: true,
});
