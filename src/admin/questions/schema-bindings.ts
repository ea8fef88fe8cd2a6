import * as z from 'zod';
import { SCHEMA_ACTION_DEFAULT, SCHEMA_ACTIONS } from '../../base/stream-intake.js';
import { DONE, defineQuestion, tenantAsk } from './question.js';

const stream = z.string().min(1).max(249).describe('Name of the stream');

export const SCHEMA_BIND = defineQuestion({
  name: 'schema-bind',
  summary: 'Checks the new messages of a stream against a subject',
  asks: z.strictObject({
    stream,
    subject: z.string().min(1).max(255).describe('Subject in the schema registry'),
    tenant: tenantAsk,
    message: z.string().max(255).default('').describe('Name of the Protobuf message; the first one by default'),
    action: z
      .enum(SCHEMA_ACTIONS)
      .default(SCHEMA_ACTION_DEFAULT)
      .describe('What happens to an invalid message; divert stores it in invalid.STREAM'),
    keepOther: z.boolean().optional().describe('Fail if the stream is bound to another subject'),
  }),
  answers: DONE,
  http: { method: 'PUT', path: '/streams/{stream}/schema' },
  role: 'admin',
  tenantScope: 'own',
  isAudited: true,
});

export const SCHEMA_UNBIND = defineQuestion({
  name: 'schema-unbind',
  summary: 'Stops checking the messages of a stream',
  asks: z.strictObject({
    stream,
    tenant: tenantAsk,
    subject: z.string().min(1).max(255).optional().describe('Fail if the stream is bound to another subject than this'),
  }),
  answers: DONE,
  http: { method: 'DELETE', path: '/streams/{stream}/schema' },
  role: 'admin',
  tenantScope: 'own',
  isAudited: true,
});
