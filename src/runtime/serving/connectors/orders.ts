import type { MessagePort } from 'node:worker_threads';
import { hashOfText } from '../../../base/fnv.js';
import type { ConnectorCalls, ConnectorPlan, ConnectorReport } from '../../../connectors/control/ports.js';
import type { Fault } from '../../core/threads/fault.js';

/* What the main thread and a connector thread tell each other. */

export const REPORTS_EVERY_MS = 250;

export interface ConnectorHandOver {
  /** Memory of ThreadCells. */
  readonly cells: SharedArrayBuffer;
  readonly thread: number;
  readonly threads: number;
}

export type ConnectorOrder =
  | { readonly kind: 'catalogue'; readonly chunks: readonly Uint8Array[] }
  | { readonly kind: 'catalogue-change'; readonly delta: Uint8Array }
  | { readonly kind: 'settings'; readonly allowed: readonly string[]; readonly holdBytesMax: number }
  /** All connectors of the cluster. The thread picks its own. */
  | { readonly kind: 'plans'; readonly plans: readonly ConnectorPlan[] }
  /** The port of the shard that carries the thread's requests. */
  | { readonly kind: 'shard'; readonly port: MessagePort }
  | { readonly kind: 'call'; readonly ticket: number; readonly name: keyof ConnectorCalls; readonly args: readonly unknown[] }
  | { readonly kind: 'stop' };

export type ConnectorNotice =
  | { readonly kind: 'reports'; readonly reports: readonly ConnectorReport[] }
  | { readonly kind: 'answer'; readonly ticket: number; readonly answer: unknown }
  | { readonly kind: 'refusal'; readonly ticket: number; readonly fault: Fault };

export function threadOfConnector({ definition }: ConnectorPlan, threads: number): number {
  return (hashOfText(definition.id) >>> 0) % threads;
}
