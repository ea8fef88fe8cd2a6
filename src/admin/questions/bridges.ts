import * as z from 'zod';
import type { Infer } from '../../settings/infer.js';
import { defineQuestion, nodeField, openObject, pageAsk, pageOf } from './question.js';

const bridgeRow = openObject({
  name: z.string(),
  url: z.string().describe('URL of the remote broker'),
  tenant: z.string(),
  state: z
    .string()
    .describe('`waiting`, `connecting`, `running`, `closed`, `paused` after a restore, or `unknown` if its shard does not answer'),
  sinceMs: z.number().nullable(),
  shard: z.int().nullable(),
  node: nodeField,
  backlog: z.int().nullable().describe('Messages waiting for the remote broker, counted up to 100,000; null if unknown'),
  sent: z.int(),
  received: z.int(),
  inFlight: z.int(),
  held: z.int().describe('Messages that the remote broker refused temporarily and that will be retried'),
  dropped: z.record(z.string(), z.int()).describe('Numbers of dropped messages, by reason'),
  lastDropped: z.string().describe('Topic and reason of the latest dropped message; empty if there was none'),
  lastFault: z.string().describe('The latest error; empty if there was none'),
  lastFaultAtMs: z.number().nullable(),
});
export type BridgeRow = Infer<typeof bridgeRow>;

export const BRIDGE_LIST = defineQuestion({
  name: 'bridge-list',
  summary: 'Lists bridges to other brokers, with their state, backlog and last error',
  asks: z.strictObject(pageAsk),
  answers: pageOf(bridgeRow),
  http: { method: 'GET', path: '/bridges' },
  role: 'viewer',
  tenantScope: 'none',
  isAudited: false,
});
