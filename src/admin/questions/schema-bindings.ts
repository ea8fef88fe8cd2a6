import { z } from 'zod';
import { SCHEMA_ACTIONS, type SchemaAction } from '../../base/stream-intake.js';
import { DONE, type Done, type Question, tenantAsk } from './question.js';

export interface SchemaUnbindAsk {
  readonly stream: string;
  readonly tenant: string;
}

export interface SchemaBindAsk extends SchemaUnbindAsk {
  readonly subject: string;
  readonly message: string;
  readonly action: SchemaAction;
}

const stream = z.string().min(1).max(249).describe('Name of the stream');

export const SCHEMA_BIND: Question<SchemaBindAsk, Done> = {
  name: 'schema-bind',
  summary: 'Checks the new messages of a stream against a subject',
  asks: z.strictObject({
    stream,
    subject: z.string().min(1).max(255).describe('Subject in the schema registry'),
    tenant: tenantAsk,
    message: z.string().max(255).default('').describe('Name of the Protobuf message; the first one by default'),
    action: z.enum(SCHEMA_ACTIONS).default('divert').describe('What happens to an invalid message; divert stores it in invalid.STREAM'),
  }),
  answers: DONE,
  http: { method: 'PUT', path: '/streams/{stream}/schema' },
};

export const SCHEMA_UNBIND: Question<SchemaUnbindAsk, Done> = {
  name: 'schema-unbind',
  summary: 'Stops checking the messages of a stream',
  asks: z.strictObject({ stream, tenant: tenantAsk }),
  answers: DONE,
  http: { method: 'DELETE', path: '/streams/{stream}/schema' },
};
