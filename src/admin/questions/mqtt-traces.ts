import * as z from 'zod';
import type { Infer } from '../../settings/infer.js';
import { type AnswerOf, type AskOf, DONE, defineQuestion, nodeField, openObject, pageAsk, pageOf, tenantAsk } from './question.js';

/* Traces of packets: of one client, topic or address. */

const MINUTE_SECONDS = 60;
const DAY_SECONDS = 86_400;
const MIB = 2 ** 20;

/** It is a file's name too. */
const name = z
  .string()
  .regex(/^[A-Za-z0-9][A-Za-z0-9._-]{0,63}$/, 'must consist of at most 64 letters, digits, dots, underscores and hyphens')
  .describe('Name of the trace');

export const TRACE_START = defineQuestion({
  name: 'mqtt-trace-start',
  summary: 'Starts a trace that records the packets of a client, a topic or an address',
  asks: z.strictObject({
    name,
    kind: z.enum(['client', 'topic', 'address']),
    value: z.string().min(1).max(65_535).describe('Client identifier or address, with * and ?, or a topic filter'),
    tenant: tenantAsk,
    seconds: z
      .int()
      .min(1)
      .max(DAY_SECONDS)
      .default(10 * MINUTE_SECONDS)
      .describe('Duration of the trace in seconds'),
    bytesMax: z
      .int()
      .min(1024)
      .max(1024 * MIB)
      .default(10 * MIB)
      .describe('Maximum trace size in bytes'),
    payloadBytesMax: z.int().min(0).max(4096).default(0).describe('Number of bytes of each payload to record, in hexadecimal'),
  }),
  answers: DONE,
  http: { method: 'POST', path: '/mqtt/traces' },
  role: 'operator',
  tenantScope: 'none',
  isAudited: true,
});
export type TraceStartAsk = AskOf<typeof TRACE_START>;

const traceListRow = openObject({
  name: z.string(),
  isRunning: z.boolean(),
  of: z.string().describe('What is traced, such as `client sensor-*`'),
  bytes: z.number(),
  changedAtMs: z.number(),
  endsAtMs: z.number().nullable().describe('When the trace will end; null once it has ended'),
  lost: z.int().describe('Packets that were not recorded for lack of space'),
  node: nodeField,
});
export type TraceListRow = Infer<typeof traceListRow>;

export const TRACE_LIST = defineQuestion({
  name: 'mqtt-trace-list',
  summary: 'Lists running and ended traces, by name',
  asks: z.strictObject(pageAsk),
  answers: pageOf(traceListRow),
  http: { method: 'GET', path: '/mqtt/traces' },
  role: 'viewer',
  tenantScope: 'none',
  isAudited: false,
});

export const TRACE_STOP = defineQuestion({
  name: 'mqtt-trace-stop',
  summary: 'Stops a trace; it can still be downloaded',
  asks: z.strictObject({ name }),
  answers: DONE,
  http: { method: 'POST', path: '/mqtt/traces/{name}/stop' },
  role: 'operator',
  tenantScope: 'none',
  isAudited: true,
});
export type TraceAsk = AskOf<typeof TRACE_STOP>;

export const TRACE_DELETE = defineQuestion({
  name: 'mqtt-trace-delete',
  summary: 'Deletes a trace that has ended',
  asks: z.strictObject({ name }),
  answers: DONE,
  http: { method: 'DELETE', path: '/mqtt/traces/{name}' },
  role: 'operator',
  tenantScope: 'none',
  isAudited: true,
});

export const TRACE_READ = defineQuestion({
  name: 'mqtt-trace-read',
  summary: 'Reads a trace, in pages of bytes',
  asks: z.strictObject({
    name,
    offset: z.coerce.number<number>().int().min(0).default(0).describe('The `next` value of the previous page'),
  }),
  answers: openObject({ base64: z.string(), next: z.int().nullable().describe('The `offset` of the next page; null on the last page') }),
  http: { method: 'GET', path: '/mqtt/traces/{name}' },
  role: 'viewer',
  tenantScope: 'none',
  isAudited: false,
});
export type TracePage = AnswerOf<typeof TRACE_READ>;
