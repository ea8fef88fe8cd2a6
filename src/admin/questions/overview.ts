import { z } from 'zod';
import type { DropReason } from '../../telemetry/metrics/drops.js';
import { type Question, type Silence, silenceFields } from './question.js';

/* How the node is now. */

/** Per second. */
export interface Traffic {
  readonly messagesIn: number;
  readonly messagesOut: number;
  readonly bytesIn: number;
  readonly bytesOut: number;
}

export interface ProtocolTraffic extends Traffic {
  readonly protocol: string;
}

export interface NodeRates extends Traffic {
  /** Messages: once for each receiver, as `robustmq_messages_dropped_total` has it. */
  readonly drops: number;
}

export interface NodeTotals {
  readonly connections: number;
  readonly sessions: number;
  readonly subscriptions: number;
  readonly retained: number;
}

/** The file system of the data directory. */
export interface DiskRow {
  readonly freeBytes: number;
  readonly totalBytes: number;
  /** Free space below which publishes are refused. */
  readonly reservedBytes: number;
  /** 0 if the disk is not filling. */
  readonly fillBytesPerSecond: number;
  /** Null if the disk is not filling, or was observed too briefly; 0 if it is full. */
  readonly fullInMs: number | null;
  /** The time that the forecast is based on. */
  readonly observedMs: number;
}

export interface OverviewAnswer {
  readonly node: { readonly name: string; readonly version: string; readonly startedAtMs: number };
  readonly nowMs: number;
  readonly totals: NodeTotals;
  readonly rates: NodeRates;
  /** Null if the system does not report it. */
  readonly disk: DiskRow | null;
  /** The number of active alarms. */
  readonly alarms: number;
  readonly shards: readonly {
    readonly shard: number;
    readonly isServing: boolean;
    /** Part of the last second, from 0 to 1. */
    readonly busy: number;
    readonly connections: number;
    /** That wait for clients. */
    readonly outputBytes: number;
  }[];
  /** Numbers of shards that do not serve. */
  readonly silent: readonly number[];
}

/** One `reason` of `robustmq_messages_dropped_total`. */
export interface DropRow extends DropReason {
  /** Since the node started. */
  readonly total: number;
  /** Per second, over the last second. */
  readonly rate: number;
  readonly lastAtMs: number;
}

/** Where clients of a protocol connect. */
export interface ClientAddress {
  readonly protocol: string;
  /** Empty if the listener is bound to all addresses. */
  readonly host: string;
  readonly port: number;
  readonly isTls: boolean;
}

/** One node of a cluster. The figures are null if it did not answer. */
export interface NodeOverview {
  readonly name: string;
  readonly totals: NodeTotals | null;
  readonly rates: NodeRates | null;
  readonly disk: DiskRow | null;
}

/** In a cluster, totals, rates, protocols, drops and alarms cover all nodes. The other fields describe the node that was asked. */
export interface OverviewPage extends OverviewAnswer, Silence {
  /** Only in a cluster. */
  readonly nodes?: readonly NodeOverview[] | undefined;
  readonly protocols: readonly (ProtocolTraffic & { readonly connections: number })[];
  /** Only reasons that have occurred, the most frequent first. */
  readonly dropReasons: readonly DropRow[];
  readonly addresses: readonly ClientAddress[];
  /** Names of the health checks that fail. */
  readonly failedChecks: readonly string[];
}

const traffic = { messagesIn: z.number(), messagesOut: z.number(), bytesIn: z.number(), bytesOut: z.number() };

const totals = z.looseObject({ connections: z.int(), sessions: z.int(), subscriptions: z.int(), retained: z.int() });
const rates = z.looseObject({ ...traffic, drops: z.number() });
const disk = z.looseObject({
  freeBytes: z.number(),
  totalBytes: z.number(),
  reservedBytes: z.number(),
  fillBytesPerSecond: z.number(),
  fullInMs: z.number().nullable(),
  observedMs: z.number(),
});

export const OVERVIEW: Question<Record<never, never>, OverviewPage> = {
  name: 'overview',
  summary: 'Shows the state of the broker: connections, sessions, rates by protocol, drops by reason, disk, and the load of its shards',
  asks: z.strictObject({}),
  answers: z.looseObject({
    node: z.looseObject({ name: z.string(), version: z.string(), startedAtMs: z.number() }),
    nowMs: z.number(),
    totals,
    rates,
    protocols: z.array(z.looseObject({ protocol: z.string(), connections: z.int(), ...traffic })),
    dropReasons: z.array(
      z.looseObject({
        reason: z.string(),
        of: z.enum(['publish', 'delivery']),
        sentence: z.string(),
        settings: z.array(z.string()),
        total: z.number(),
        rate: z.number(),
        lastAtMs: z.number(),
      }),
    ),
    addresses: z.array(z.looseObject({ protocol: z.string(), host: z.string(), port: z.int(), isTls: z.boolean() })),
    failedChecks: z.array(z.string()),
    disk: disk.nullable(),
    alarms: z.int(),
    shards: z.array(
      z.looseObject({ shard: z.int(), isServing: z.boolean(), busy: z.number(), connections: z.int(), outputBytes: z.number() }),
    ),
    nodes: z
      .array(z.looseObject({ name: z.string(), totals: totals.nullable(), rates: rates.nullable(), disk: disk.nullable() }))
      .optional(),
    ...silenceFields,
  }),
  http: { method: 'GET', path: '/overview' },
};
