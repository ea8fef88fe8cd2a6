import * as z from 'zod';
import type { Infer } from '../../settings/infer.js';
import { type AskOf, defineQuestion, openObject, silentField } from './question.js';

/* Sending the clients of a node away gradually, before a planned stop. */

export const RATE_DEFAULT = 500;
export const WILL_DELAY_SECONDS_DEFAULT = 30;

const node = z.string().max(255).default('').describe('Id or name of the node; empty: the node that is asked');

const evacuationRow = openObject({
  node: z.string().describe('Name of the node'),
  state: z.string().describe('`serving`, `evacuating`, or `evacuated` when no connection is left'),
  connections: z.int().describe('Client connections that are still open'),
  connectionsAtStart: z.int().nullable().describe('Client connections when the evacuation began; null while serving'),
  rate: z.int().nullable().describe('Connections that are closed each second; null while serving'),
  startedAtMs: z.number().nullable().describe('Start of the evacuation; null while serving'),
});
export type EvacuationRow = Infer<typeof evacuationRow>;

export const NODE_EVACUATE = defineQuestion({
  name: 'node-evacuate',
  summary: 'Makes a node fail its readiness check, refuse new clients and disconnect its clients gradually, until it restarts',
  asks: z.strictObject({
    node,
    rate: z.int().min(1).max(100_000).default(RATE_DEFAULT).describe('Connections to close each second'),
    willDelaySeconds: z
      .int()
      .min(0)
      .max(86_400)
      .default(WILL_DELAY_SECONDS_DEFAULT)
      .describe('Least time for an MQTT client with a persistent session to return before its will is published'),
  }),
  answers: evacuationRow,
  http: { method: 'PUT', path: '/node/evacuation' },
  role: 'admin',
  tenantScope: 'none',
  isAudited: true,
});
export type EvacuateAsk = AskOf<typeof NODE_EVACUATE>;

export const NODE_EVACUATION_CANCEL = defineQuestion({
  name: 'node-evacuation-cancel',
  summary: 'Ends the evacuation of a node, which then takes clients again',
  asks: z.strictObject({ node }),
  answers: evacuationRow,
  http: { method: 'DELETE', path: '/node/evacuation' },
  role: 'admin',
  tenantScope: 'none',
  isAudited: true,
});

export const NODE_EVACUATION_LIST = defineQuestion({
  name: 'node-evacuation-list',
  summary: 'Lists the nodes with their client connections and the progress of their evacuation',
  asks: z.strictObject({}),
  answers: openObject({ nodes: z.array(evacuationRow), silent: silentField }),
  http: { method: 'GET', path: '/node/evacuations' },
  role: 'viewer',
  tenantScope: 'none',
  isAudited: false,
});
