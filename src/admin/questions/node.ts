import { z } from 'zod';
import { type Page, type PageAsk, pageAsk, pageOf, type Question } from './question.js';

/* The node that is asked: what it listens on, its shards, certificates, disk and settings. */

export interface NodeListener {
  /** Name in the settings: `mqtt.tcp`. */
  readonly name: string;
  /** `mqtt`, `kafka`, `grpc`, `http`. */
  readonly protocol: string;
  /** As clients write it: `mqtt://127.0.0.1:1883`. */
  readonly address: string;
  readonly isTls: boolean;
  /** Null: they are not counted. */
  readonly connections: number | null;
}

export interface NodeShard {
  readonly shard: number;
  readonly isServing: boolean;
  /** Part of the time that its thread worked, from 0 to 1. */
  readonly busy: number;
  readonly connections: number;
  readonly sessions: number;
  readonly subscriptions: number;
  /** Bytes that wait for clients to take them. */
  readonly outputBytes: number;
  /** It cannot keep up: QoS 0 is dropped and new clients are refused. */
  readonly isOverloaded: boolean;
}

export interface NodeCertificate {
  readonly listener: string;
  /** The name that a client asks for to get it (SNI); empty: the listener's own. */
  readonly host: string;
  /** `certificate`, `chain`, `authority`, or `revoked-list`. */
  readonly kind: string;
  readonly name: string;
  readonly beginsAtMs: number;
  /** Null: it has no end. */
  readonly endsAtMs: number | null;
}

export interface NodeCheck {
  readonly name: string;
  readonly isWell: boolean;
  readonly sentence: string;
}

export interface NodePage {
  readonly name: string;
  readonly roles: readonly string[];
  readonly startedAtMs: number;
  readonly nowMs: number;
  readonly versions: { readonly robustmq: string; readonly node: string; readonly openssl: string };
  readonly transport: string;
  readonly memoryBytes: number;
  /** Of `data_path`. Null: it cannot be said. */
  readonly disk: { readonly path: string; readonly freeBytes: number | null; readonly totalBytes: number | null };
  readonly listeners: readonly NodeListener[];
  readonly shards: readonly NodeShard[];
  readonly certificates: readonly NodeCertificate[];
  readonly checks: readonly NodeCheck[];
}

const listener = z.looseObject({
  ...{ name: z.string(), protocol: z.string(), address: z.string(), isTls: z.boolean(), connections: z.int().nullable() },
});
const shard = z.looseObject({
  ...{ shard: z.int(), isServing: z.boolean(), busy: z.number(), connections: z.int(), sessions: z.int(), subscriptions: z.int() },
  ...{ outputBytes: z.number(), isOverloaded: z.boolean() },
});
const certificate = z.looseObject({
  ...{
    listener: z.string(),
    host: z.string(),
    kind: z.string(),
    name: z.string(),
    beginsAtMs: z.number(),
    endsAtMs: z.number().nullable(),
  },
});

export const NODE_SHOW: Question<object, NodePage> = {
  name: 'node-show',
  summary: 'Shows this node: listeners, shards with their load, certificates, versions and disk',
  asks: z.strictObject({}),
  answers: z.looseObject({
    ...{ name: z.string(), roles: z.array(z.string()), startedAtMs: z.number(), nowMs: z.number(), transport: z.string() },
    versions: z.looseObject({ robustmq: z.string(), node: z.string(), openssl: z.string() }),
    memoryBytes: z.number(),
    disk: z.looseObject({ path: z.string(), freeBytes: z.number().nullable(), totalBytes: z.number().nullable() }),
    ...{ listeners: z.array(listener), shards: z.array(shard), certificates: z.array(certificate) },
    checks: z.array(z.looseObject({ name: z.string(), isWell: z.boolean(), sentence: z.string() })),
  }),
  http: { method: 'GET', path: '/node' },
};

/** As in the settings file: `"10s"`, `1883`, a list, tables. Secrets are `(secret)`. */
export type SettingValue = unknown;

export interface SettingRow {
  /** `mqtt.tcp.port` */
  readonly name: string;
  readonly value: SettingValue;
  readonly default: SettingValue;
  /** Where the value is from: `default`, `file`, `override` (the file in data_path), `environment`, `set` (an argument); empty: not known. */
  readonly source: string;
  /** File with line and column, variable or argument. */
  readonly where: string;
  /** A change of it waits for a restart. */
  readonly needsRestart: boolean;
  /** Read since, and waiting for a restart. Null: nothing is. */
  readonly waiting: { readonly value: SettingValue } | null;
  /** One sentence. */
  readonly about: string;
  /** What it can be: `duration, 100ms to 1d`. */
  readonly form: string;
}

export interface SettingListAsk extends PageAsk {
  readonly match: string;
  readonly isChanged: boolean;
}

export const SETTING_LIST: Question<SettingListAsk, Page<SettingRow>> = {
  name: 'setting-list',
  summary: 'Lists the settings of this node, with their values, defaults and sources',
  asks: z.strictObject({
    ...pageAsk,
    match: z.string().max(255).default('').describe('Only names that match; * and ? are wildcards'),
    isChanged: z.boolean().default(false).describe('Only settings that were set explicitly'),
  }),
  answers: pageOf(
    z.looseObject({
      ...{ name: z.string(), value: z.unknown(), default: z.unknown(), source: z.string(), where: z.string() },
      ...{ needsRestart: z.boolean(), waiting: z.looseObject({ value: z.unknown() }).nullable(), about: z.string(), form: z.string() },
    }),
  ),
  http: { method: 'GET', path: '/settings' },
};
