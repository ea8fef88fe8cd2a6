import Table from 'cli-table3';
import * as z from 'zod';
import { chainOf, takesAnonymous } from '../settings/auth-chain.js';
import type { Settings } from '../settings/schema.js';
import { bridgeLines } from './bridge-lines.js';
import type { RunningNode } from './ports.js';

/** A setting that changed, as people may see it. */
export interface ShownChange {
  readonly path: string;
  readonly before: unknown;
  readonly after: unknown;
  /** Why it waits for a restart, in words that follow "it"; empty: it is in force. */
  readonly why: string;
}

const SHOWN_CHANGES: z.ZodDefault<z.ZodArray<z.ZodType<ShownChange>>> = z
  .array(z.object({ path: z.string(), before: z.unknown(), after: z.unknown(), why: z.string() }))
  .default([]);

/** What a server says of itself. */
export interface StatusReport {
  readonly state: 'starting' | 'ready' | 'stopping';
  readonly pid: number;
  readonly version: string;
  readonly nodeVersion: string;
  readonly nodeId: string;
  readonly uptimeMs: number;
  readonly dataPath: string;
  readonly configFiles: readonly string[];
  readonly listeners: readonly {
    readonly name: string;
    readonly url: string;
    readonly host: string;
    readonly port: number;
    readonly needsLogin?: boolean | undefined;
    /** A new user could log in here, and creating it would end anonymous access on no listener. */
    readonly takesTemporaryUser?: boolean | undefined;
  }[];
  readonly shards: number;
  readonly connections: number;
  readonly transport: string;
  readonly webSocketEngine: string;
  readonly tlsEngine: string;
  /** host:port; empty: there is none. */
  readonly grpcAddress: string;
  readonly httpAddress: string;
  /** By path: value, and where it comes from. */
  readonly settings: Readonly<Record<string, { readonly value: unknown; readonly source: string; readonly where: string }>>;
  /** Settings that were changed and wait for a restart. */
  readonly waiting: readonly ShownChange[];
  /** The node's own report. */
  readonly node: unknown;
}

export function listenerRows(node: RunningNode, { auth, security }: Settings): StatusReport['listeners'] {
  const isOpen = (listener: string): boolean => node.takesAnonymous?.(listener) === true;
  const names = node.listeners.map(({ name, secondPortOf }) => secondPortOf ?? name);
  const wouldUserClose = names.some((listener) => isOpen(listener) && !takesAnonymous(auth, security.profile, listener, true));
  return node.listeners.map(({ name, url, host, port }, at) => {
    const takesTemporaryUser = !wouldUserClose && chainOf(auth, names[at]).includes('users');
    return { name, url, host, port, needsLogin: !isOpen(names[at]), takesTemporaryUser };
  });
}

export const STATUS_REPORT: z.ZodType<StatusReport> = z.object({
  state: z.enum(['starting', 'ready', 'stopping']),
  pid: z.int(),
  version: z.string(),
  nodeVersion: z.string(),
  nodeId: z.string(),
  uptimeMs: z.number(),
  dataPath: z.string(),
  configFiles: z.array(z.string()),
  listeners: z.array(
    z.object({
      name: z.string(),
      url: z.string(),
      host: z.string(),
      port: z.int(),
      needsLogin: z.boolean().optional(),
      takesTemporaryUser: z.boolean().optional(),
    }),
  ),
  shards: z.int(),
  connections: z.int(),
  transport: z.string(),
  webSocketEngine: z.string(),
  tlsEngine: z.string(),
  grpcAddress: z.string(),
  httpAddress: z.string(),
  settings: z.record(z.string(), z.object({ value: z.unknown(), source: z.string(), where: z.string() })),
  waiting: SHOWN_CHANGES,
  node: z.unknown(),
});

/** What a reload did, by path. */
export interface ReloadReport {
  readonly applied: readonly string[];
  readonly needRestart: readonly string[];
  /** What stays as it was, by listener, with the error. */
  readonly refused: readonly string[];
  /** The settings file, if it is another one than before; else empty. */
  readonly otherFile: string;
  /** Of applied and needRestart, with old and new value. */
  readonly changes: readonly ShownChange[];
}

export const RELOAD_REPORT: z.ZodType<ReloadReport> = z.object({
  applied: z.array(z.string()),
  needRestart: z.array(z.string()),
  refused: z.array(z.string()),
  otherFile: z.string().default(''),
  changes: SHOWN_CHANGES,
});

/** Of the node's own report: certificates and lists that are not good now. */
const CERTIFICATE_FAULTS = z.object({ certificateFaults: z.array(z.string()).min(1) });

/** The table that `robust-server status` prints. */
export function statusTable(report: StatusReport, isColored: boolean): string {
  const table = new Table({ style: { head: [], border: isColored ? ['grey'] : [] } });
  const unwell = unwellOf(report.node);
  const listeners = report.listeners.map((listener) => `${listener.name}  ${listener.url}`);
  const scheme = report.settings['http.tls.enabled']?.value === true ? 'https' : 'http';
  table.push(
    ['State', unwell.length === 0 ? report.state : `${report.state}, but unhealthy`],
    ...unwell.map((sentence) => ['', sentence]),
    ['Pid', String(report.pid)],
    ['Uptime', uptimeText(report.uptimeMs)],
    ['Version', `${report.version} (Node ${report.nodeVersion})`],
    ['Node', report.nodeId],
    ['Listeners', listeners.length === 0 ? 'none' : listeners.join('\n')],
    ['gRPC', report.grpcAddress === '' ? 'none' : report.grpcAddress],
    ['HTTP', report.httpAddress === '' ? 'none' : `${scheme}://${report.httpAddress}`],
    ['Shards', String(report.shards)],
    ['Connections', String(report.connections)],
    ['Transport', report.transport],
    ['WebSocket', report.webSocketEngine.replaceAll('; ', '\n')],
    ['TLS', report.tlsEngine.replaceAll('; ', '\n')],
    ['Data', report.dataPath],
    ['Config', report.configFiles.length === 0 ? 'built-in defaults' : report.configFiles.join('\n')],
    ...(report.waiting.length === 0 ? [] : [['After a restart', report.waiting.map(changeText).join('\n')]]),
  );
  const bridges = bridgeLines(report.node);
  if (bridges.length > 0) table.push(['Bridges', bridges.join('\n')]);
  const { data } = CERTIFICATE_FAULTS.safeParse(report.node);
  if (data !== undefined) table.push(['Certificates', data.certificateFaults.join('\n')]);
  return `${table.toString()}\n`;
}

const NODE_CHECKS = z.looseObject({ checks: z.array(z.looseObject({ isWell: z.boolean(), sentence: z.string() })) });

/** What the node says is wrong. A node that is older, or has other roles, says nothing. */
function unwellOf(node: unknown): readonly string[] {
  const checks = NODE_CHECKS.safeParse(node).data?.checks ?? [];
  return checks.flatMap(({ isWell, sentence }) => (isWell ? [] : [sentence]));
}

/** `mqtt.receive_max (1000 -> 20)`. A table is named alone: it may be long. */
export function changeText({ path, before, after, why }: ShownChange): string {
  const values = isPlain(before) && isPlain(after) ? [`${JSON.stringify(before)} -> ${JSON.stringify(after)}`] : [];
  const notes = [...values, ...(why === '' ? [] : [`it ${why}`])];
  return notes.length === 0 ? path : `${path} (${notes.join('; ')})`;
}

function isPlain(value: unknown): boolean {
  return typeof value !== 'object' || (Array.isArray(value) && value.every((element) => typeof element !== 'object'));
}

/** `3 d 4 h`, `12 m 5 s`: the two largest units. */
export function uptimeText(ms: number): string {
  const seconds = Math.floor(ms / 1000);
  const parts: readonly (readonly [number, string])[] = [
    [Math.floor(seconds / 86_400), 'd'],
    [Math.floor(seconds / 3600) % 24, 'h'],
    [Math.floor(seconds / 60) % 60, 'm'],
    [seconds % 60, 's'],
  ];
  const largest = parts.findIndex(([amount]) => amount > 0);
  const first = largest === -1 ? parts.length - 1 : largest;
  return parts
    .slice(first, first + 2)
    .map(([amount, unit]) => `${amount} ${unit}`)
    .join(' ');
}
