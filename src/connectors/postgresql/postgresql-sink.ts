import * as z from 'zod';
import { SQL_FORMS, type SqlOptions } from '../databases/sql-options.js';
import { choiceOption } from '../options/forms.js';
import { TLS_SECRETS } from '../options/tls.js';
import type { SinkType } from '../ports.js';

export interface PostgresqlOptions extends SqlOptions {
  readonly nul: 'refuse' | 'replace';
}

export const POSTGRESQL_SINK: SinkType<PostgresqlOptions> = {
  name: 'postgresql',
  schemes: ['postgresql', 'postgres', 'timescaledb'],
  exampleUrl: 'postgresql://user@localhost:5432/database',
  guarantee: 'Exactly once: rows and position commit in one transaction.',
  options: z.strictObject({
    ...SQL_FORMS,
    nul: choiceOption(['refuse', 'replace'], 'refuse', 'Whether to refuse text with a NUL character, or to replace that with U+FFFD'),
  }),
  secretOptions: TLS_SECRETS,
  batch: { rowsMax: 5000, bytesMax: 4 * 1024 * 1024, lingerMs: 50 },
  open: async (target) => (await import('./writer.js')).PostgresqlWriter.open(target),
};
