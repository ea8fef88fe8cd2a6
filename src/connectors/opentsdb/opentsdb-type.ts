import * as z from 'zod';
import { schemesOf } from '../http/server-url.js';
import { POINT_FORMS, type PointOptions } from '../line-protocol/points.js';
import { choiceOption, requiredOption } from '../options/forms.js';
import { TLS_FORMS, TLS_SECRETS, type TlsOptions } from '../options/tls.js';
import type { SinkType } from '../ports.js';

export interface OpenTsdbOptions extends PointOptions, TlsOptions {
  readonly table: string;
  readonly same_time: 'refuse' | 'merge-equal' | 'overwrite';
  readonly tag_characters: 'refuse' | 'escape';
}

export const OPENTSDB_SINK: SinkType<OpenTsdbOptions> = {
  name: 'opentsdb',
  schemes: schemesOf('opentsdb'),
  exampleUrl: 'opentsdb://localhost:4242',
  guarantee: 'Once: a repeated point replaces itself. A series holds one value for each millisecond.',
  options: z.strictObject({
    table: requiredOption('The prefix of the metrics; each field becomes the metric TABLE.FIELD'),
    ...POINT_FORMS,
    same_time: choiceOption(['refuse', 'merge-equal', 'overwrite'], 'refuse', 'What happens to points with the same tags and millisecond'),
    tag_characters: choiceOption(['refuse', 'escape'], 'refuse', 'What happens to characters that OpenTSDB forbids in a tag or field'),
    ...TLS_FORMS,
  }),
  secretOptions: TLS_SECRETS,
  batch: { rowsMax: 1000, bytesMax: 256 * 1024, lingerMs: 100 },
  open: async (target) => new (await import('./opentsdb-writer.js')).OpenTsdbWriter(target),
};
