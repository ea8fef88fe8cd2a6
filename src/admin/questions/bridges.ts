import { z } from 'zod';
import { nodeField, type OnNode, type Page, type PageAsk, pageAsk, pageOf, type Question } from './question.js';

export interface BridgeRow extends OnNode {
  readonly name: string;
  /** Of the other broker. */
  readonly url: string;
  readonly tenant: string;
  /** `waiting`, `connecting`, `running` or `closed`; `unknown`: its shard does not answer. */
  readonly state: string;
  readonly sinceMs: number | null;
  readonly shard: number | null;
  /** Messages that wait for the other broker, at most 100,000. Null: not known. */
  readonly backlog: number | null;
  readonly sent: number;
  readonly received: number;
  readonly inFlight: number;
  /** Refused by the other broker for now, and tried again. */
  readonly held: number;
  /** Messages that were given up, by reason. */
  readonly dropped: Readonly<Record<string, number>>;
  /** Topic and reason of the last one; empty: none was. */
  readonly lastDropped: string;
  /** Empty: there was none. */
  readonly lastFault: string;
  readonly lastFaultAtMs: number | null;
}

export const BRIDGE_LIST: Question<PageAsk, Page<BridgeRow>> = {
  name: 'bridge-list',
  summary: 'Lists bridges to other brokers, with their state, backlog and last error',
  asks: z.strictObject(pageAsk),
  answers: pageOf(
    z.looseObject({
      ...{ name: z.string(), url: z.string(), tenant: z.string(), state: z.string(), sinceMs: z.number().nullable() },
      ...{
        shard: z.int().nullable(),
        node: nodeField,
        backlog: z.int().nullable(),
        sent: z.int(),
        received: z.int(),
        inFlight: z.int(),
        held: z.int(),
      },
      dropped: z.record(z.string(), z.int()),
      ...{ lastDropped: z.string(), lastFault: z.string(), lastFaultAtMs: z.number().nullable() },
    }),
  ),
  http: { method: 'GET', path: '/bridges' },
};
