import * as z from 'zod';
import type { Infer, InferFields } from '../../settings/infer.js';
import { type AnswerOf, defineQuestion, openObject, silenceFields } from './question.js';

/* How the node is now. */

const traffic = { messagesIn: z.number(), messagesOut: z.number(), bytesIn: z.number(), bytesOut: z.number() };
/** Per second. */
export type Traffic = InferFields<typeof traffic>;

const connectorTraffic = openObject({ messagesIn: z.number(), messagesOut: z.number() });
export type ConnectorTraffic = Infer<typeof connectorTraffic>;

const totals = openObject({ connections: z.int(), sessions: z.int(), subscriptions: z.int(), retained: z.int() });
export type NodeTotals = Infer<typeof totals>;
const rates = openObject({
  ...traffic,
  drops: z.number().describe('Dropped messages per second, counted per receiver as in `robustmq_messages_dropped_total`'),
});
export type NodeRates = Infer<typeof rates>;
const disk = openObject({
  freeBytes: z.number(),
  totalBytes: z.number(),
  reservedBytes: z.number().describe('Free space below which publishes are refused'),
  fillBytesPerSecond: z.number().describe('Rate at which the disk is filling; 0 if it is not'),
  fullInMs: z.number().nullable().describe('Time until the disk is full; null if it is not filling or was observed too briefly'),
  observedMs: z.number().describe('Length of the period that the forecast is based on'),
});
/** The file system of the data directory. */
export type DiskRow = Infer<typeof disk>;

const dropRow = openObject({
  reason: z.string().describe('The label `reason` of `robustmq_messages_dropped_total`'),
  of: z.enum(['publish', 'delivery']).describe('`publish`: no receiver got the message; `delivery`: one receiver did not'),
  sentence: z.string().describe('Explanation of the reason'),
  settings: z.array(z.string()).describe('Settings that affect these drops, if any'),
  total: z.number().describe('Drops since the node started'),
  rate: z.number().describe('Drops in the last second'),
  lastAtMs: z.number(),
});
/** One `reason` of `robustmq_messages_dropped_total`. */
export type DropRow = Infer<typeof dropRow>;

const clientAddress = openObject({
  protocol: z.string(),
  host: z.string().describe('Host of the listener; empty if it is bound to all addresses'),
  port: z.int(),
  isTls: z.boolean(),
});
/** Where clients of a protocol connect. */
export type ClientAddress = Infer<typeof clientAddress>;

const nodeOverview = openObject({ name: z.string(), totals: totals.nullable(), rates: rates.nullable(), disk: disk.nullable() });
/** One node of a cluster. The figures are null if it did not answer. */
export type NodeOverview = Infer<typeof nodeOverview>;

export const OVERVIEW = defineQuestion({
  name: 'overview',
  summary: 'Shows the state of the broker: connections, sessions, rates by protocol, drops by reason, disk, and the load of its shards',
  asks: z.strictObject({}),
  answers: openObject({
    node: openObject({ name: z.string(), version: z.string(), startedAtMs: z.number() }),
    nowMs: z.number(),
    totals,
    rates,
    protocols: z.array(openObject({ protocol: z.string(), connections: z.int(), ...traffic })),
    connectors: connectorTraffic.optional().describe('Records per second from sources and to sinks; `rates` counts only clients'),
    dropReasons: z.array(dropRow).describe('Reasons for which messages have been dropped, the most frequent first'),
    addresses: z.array(clientAddress),
    failedChecks: z.array(z.string()).describe('Names of the health checks that fail'),
    disk: disk.nullable().describe('File system of the data directory; null if the system does not report it'),
    alarms: z.int().describe('The number of active alarms'),
    shards: z.array(
      openObject({
        shard: z.int(),
        isServing: z.boolean(),
        busy: z.number().describe('Fraction of the last second that the shard was busy, from 0 to 1'),
        connections: z.int(),
        outputBytes: z.number().describe('Bytes waiting to be sent to clients'),
      }),
    ),
    nodes: z.array(nodeOverview).optional().describe('Only in a cluster: the figures of each node, which are null if it did not answer'),
    ...silenceFields,
  }),
  http: { method: 'GET', path: '/overview' },
  role: 'viewer',
  tenantScope: 'none',
  isAudited: false,
});

export const ADDRESS_LIST = defineQuestion({
  name: 'address-list',
  summary: 'Lists where the clients of each protocol connect',
  asks: z.strictObject({}),
  answers: openObject({ items: z.array(clientAddress) }),
  http: { method: 'GET', path: '/addresses' },
  role: 'viewer',
  tenantScope: 'any',
  isAudited: false,
});

export type ProtocolTraffic = Omit<OverviewPage['protocols'][number], 'connections'>;
export type OverviewAnswer = Pick<OverviewPage, 'node' | 'nowMs' | 'totals' | 'rates' | 'disk' | 'alarms' | 'shards' | 'silent'>;
/** In a cluster, totals, rates, protocols, drops and alarms cover all nodes. The other fields describe the node that was asked. */
export type OverviewPage = AnswerOf<typeof OVERVIEW>;
