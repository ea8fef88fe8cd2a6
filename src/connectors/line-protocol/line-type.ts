import * as z from 'zod';
import { schemesOf } from '../http/server-url.js';
import { choiceOption, listOption, requiredOption, textOption } from '../options/forms.js';
import { TLS_FORMS, TLS_SECRETS, type TlsOptions } from '../options/tls.js';
import type { SinkType } from '../ports.js';
import { POINT_FORMS, type PointOptions } from './points.js';

export interface LineOptions extends PointOptions, TlsOptions {
  readonly table: string;
  readonly integers: readonly string[];
  readonly same_time: 'separate' | 'merge-equal' | 'refuse' | 'overwrite';
  readonly token: string;
  readonly org: string;
  readonly retention_policy: string;
}

export const LINE_PROTOCOL_SINK: SinkType<LineOptions> = {
  name: 'line-protocol',
  schemes: schemesOf('influxdb', 'greptimedb'),
  exampleUrl: 'influxdb://localhost:8086/fleet',
  guarantee: 'Once: a repeated point has the same tags and time, so it replaces itself.',
  options: z.strictObject({
    table: requiredOption('The measurement'),
    ...POINT_FORMS,
    integers: listOption([], 'The fields that are written as 64-bit integers; other numbers are floats'),
    same_time: choiceOption(
      ['separate', 'merge-equal', 'refuse', 'overwrite'],
      'separate',
      'What happens to points with the same tags and millisecond',
    ),
    token: textOption('', 'The API token of InfluxDB 2 or 3'),
    org: textOption('', 'The organization in InfluxDB 2'),
    retention_policy: textOption('', 'The retention policy in InfluxDB 1'),
    ...TLS_FORMS,
  }),
  secretOptions: ['token', ...TLS_SECRETS],
  batch: { rowsMax: 5000, bytesMax: 2 * 1024 * 1024, lingerMs: 100 },
  open: async (target) => new (await import('./line-writer.js')).LineWriter(target),
};
