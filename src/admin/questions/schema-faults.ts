import * as z from 'zod';
import { PAYLOAD } from './mqtt-retained.js';
import { defineQuestion, openObject, silenceFields, tenantAsk } from './question.js';

export const SCHEMA_FAULTS = defineQuestion({
  name: 'schema-faults',
  summary: 'Shows the last payloads that did not match the schema of a stream, and why',
  asks: z.strictObject({ stream: z.string().min(1).max(249).describe('Name of the stream'), tenant: tenantAsk }),
  answers: openObject({
    faults: z
      .array(
        openObject({
          atMs: z.number(),
          reason: z.string(),
          sample: PAYLOAD.describe('The first 512 bytes of the payload'),
          bytes: z.int().describe('Size of the whole payload'),
          isCut: z.boolean(),
        }),
      )
      .describe('Newest first; they are kept in memory only'),
    ...silenceFields,
  }),
  http: { method: 'GET', path: '/streams/{stream}/schema/faults' },
  role: 'viewer',
  tenantScope: 'own',
  isAudited: false,
});
