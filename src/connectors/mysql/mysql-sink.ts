import * as z from 'zod';
import { SQL_FORMS, type SqlOptions } from '../databases/sql-options.js';
import { TLS_SECRETS } from '../options/tls.js';
import type { SinkType } from '../ports.js';

export const MYSQL_SINK: SinkType<SqlOptions> = {
  name: 'mysql',
  schemes: ['mysql', 'mariadb'],
  exampleUrl: 'mysql://user@localhost:3306/database',
  guarantee: 'Exactly once: rows and position commit in one InnoDB transaction.',
  options: z.strictObject(SQL_FORMS),
  secretOptions: TLS_SECRETS,
  batch: { rowsMax: 2000, bytesMax: 1024 * 1024, lingerMs: 50 },
  open: async (target) => (await import('./writer.js')).MysqlWriter.open(target),
};
