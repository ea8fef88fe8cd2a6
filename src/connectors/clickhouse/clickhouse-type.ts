import * as z from 'zod';
import { ROUNDING_OPTION, type Rounding } from '../columns/rounding.js';
import { TIME_UNIT_OPTION, type TimeUnit } from '../columns/times.js';
import { schemesOf } from '../http/server-url.js';
import { booleanOption, requiredOption } from '../options/forms.js';
import { TLS_FORMS, TLS_SECRETS, type TlsOptions } from '../options/tls.js';
import type { SinkType } from '../ports.js';

export interface ClickHouseOptions extends TlsOptions {
  readonly table: string;
  readonly time_unit: TimeUnit;
  readonly rounding: Rounding;
  readonly allow_duplicates: boolean;
}

export const CLICKHOUSE_SINK: SinkType<ClickHouseOptions> = {
  name: 'clickhouse',
  schemes: schemesOf('clickhouse'),
  exampleUrl: 'clickhouse://default@localhost:8123/fleet',
  guarantee: "Once within the table's deduplication window: a repeated batch has the same token.",
  options: z.strictObject({
    table: requiredOption("The table in the URL's database"),
    time_unit: TIME_UNIT_OPTION,
    rounding: ROUNDING_OPTION,
    allow_duplicates: booleanOption(false, 'Accepts a table that does not recognize a repeated batch'),
    ...TLS_FORMS,
  }),
  secretOptions: TLS_SECRETS,
  // Each insert makes a part that must be merged, so ClickHouse advises about one a second.
  batch: { rowsMax: 10_000, bytesMax: 4 * 1024 * 1024, lingerMs: 1000 },
  open: async (target) => new (await import('./clickhouse-writer.js')).ClickHouseWriter(target),
};
