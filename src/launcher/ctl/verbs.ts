import { Option } from 'commander';
import type { SessionsAsk } from '../../admin/questions/mqtt-sessions.js';
import type { StreamChanges, StreamSettings } from '../../settings/journal-schema.js';
import { STREAM_PAGES } from './stream-pages.js';
import { type RunCall, sessionOrder, wholeNumber } from './verb.js';

/* Every verb of robust-ctl: what it takes, what its help says, and what it comes to. */

export type CtlAction =
  /** A tenant of null lists the streams of all tenants. */
  | { readonly kind: 'stream-list'; readonly tenant: string | null }
  | (NamedStream & { readonly kind: 'stream-describe' })
  | {
      readonly kind: 'stream-create';
      readonly stream: StreamSettings;
      readonly tenant: string;
      readonly warnings: readonly string[];
      readonly mayExist: boolean;
    }
  | (NamedStream & { readonly kind: 'stream-change'; readonly changes: StreamChanges; readonly warnings: readonly string[] })
  | (NamedStream & { readonly kind: 'stream-delete'; readonly isConfirmed: boolean; readonly mayBeGone: boolean })
  | TailAction
  | (NamedStream & { readonly kind: 'stream-export'; readonly path: string | null })
  | { readonly kind: 'session-list'; readonly limit: number; readonly match: string; readonly sort: SessionsAsk['sort'] }
  | { readonly kind: 'session-show'; readonly clientId: string }
  | { readonly kind: 'session-delete'; readonly clientId: string; readonly isConfirmed: boolean }
  | { readonly kind: 'cluster-status' }
  | { readonly kind: 'cluster-members' }
  | { readonly kind: 'cluster-join'; readonly address: string; readonly token: string; readonly tokenFile?: string | undefined }
  | { readonly kind: 'cluster-leave'; readonly node: string; readonly discardsMessages: boolean; readonly isConfirmed: boolean }
  | { readonly kind: 'cluster-begin-anew'; readonly isConfirmed: boolean }
  | { readonly kind: 'cluster-transfer'; readonly node: string }
  | { readonly kind: 'journal-status' }
  | { readonly kind: 'journal-verify' }
  | { readonly kind: 'journal-repair'; readonly isConfirmed: boolean }
  /** Of a verb that is one piece: verb.ts. */
  | { readonly kind: 'run'; readonly run: (call: RunCall) => Promise<number> };

export interface WantedRecords {
  readonly key?: string;
  readonly search?: string;
}

export interface NamedStream {
  readonly name: string;
  readonly tenant: string;
}

export interface TailAction extends NamedStream {
  readonly kind: 'stream-tail';
  /** Null: all. */
  readonly partition: number | null;
  /** Null: so that `count` records come. */
  readonly from: TailStart | null;
  /** Only records with this key, and with this text in key, headers or value. Empty: any. */
  readonly wanted: WantedRecords;
  /** Null: 20, or with `from` and `isFollowing` all. */
  readonly count: number | null;
  readonly isFollowing: boolean;
}

export type TailStart =
  | { readonly kind: 'offset'; readonly offset: number }
  | { readonly kind: 'earliest' }
  | { readonly kind: 'latest' }
  | { readonly kind: 'time'; readonly timestampMs: number }
  | { readonly kind: 'ago'; readonly ms: number };

/** As commander gives them, by the long names below. */
export interface Flags {
  readonly config?: string;
  readonly dataPath?: string;
  readonly set?: readonly string[];
  readonly output?: string;
  readonly yes?: boolean;
  readonly tenant?: string;
  readonly allTenants?: boolean;
  readonly partitions?: number;
  readonly filters?: readonly string[];
  readonly key?: string;
  readonly flush?: string;
  readonly storage?: string;
  readonly retentionTime?: string;
  readonly retentionBytes?: string;
  readonly retentionRecords?: number;
  readonly tombstoneTime?: string;
  readonly compact?: boolean;
  readonly ifNotExists?: boolean;
  readonly ifExists?: boolean;
  readonly qos0?: string;
  readonly partition?: number;
  readonly from?: TailStart;
  readonly follow?: boolean;
  readonly count?: number;
  readonly search?: string;
  readonly limit?: number;
  readonly match?: string;
  readonly sort?: SessionsAsk['sort'];
  readonly token?: string;
  readonly tokenFile?: string;
  readonly discardMessages?: boolean;
}

export interface VerbPage {
  readonly verb: string;
  readonly summary: string;
  readonly description?: string;
  /** What its argument is called; null: it has none. */
  readonly name: string | null;
  readonly options: readonly Option[];
  readonly examples: readonly [string, ...string[]];
  /** @returns what is wrong with the flags, in words, if something is. */
  readonly action: (name: string, flags: Flags) => CtlAction | string;
}

export interface Topic {
  readonly topic: string;
  readonly summary: string;
  readonly pages: readonly VerbPage[];
}

const YES = new Option('-y, --yes', 'do not ask');

const SESSION_PAGES: readonly VerbPage[] = [
  {
    verb: 'list',
    summary: 'List sessions, with their state and the messages that wait',
    name: null,
    options: [
      new Option('--limit <count>', 'most entries to show').argParser(wholeNumber).default(100),
      new Option('--match <pattern>', 'client identifiers that match; * and ? are wildcards').default(''),
      sessionOrder(),
    ],
    examples: ['session list', "session list --match 'sensor-*' --limit 1000", 'session list --sort behindMs -o json'],
    action: (_name, { limit = 100, match = '', sort = 'name' }) => ({ kind: 'session-list', limit, match, sort }),
  },
  {
    verb: 'show',
    summary: 'Show the details of a session: subscriptions, will, positions in the logs, counters',
    name: 'client-id',
    options: [],
    examples: ['session show sensor-17', 'session show sensor-17 -o json', 'session show sensor-17 --data-path ./data'],
    action: (clientId) => ({ kind: 'session-show', clientId }),
  },
  {
    verb: 'delete',
    summary: 'End a session and its connection; messages that wait for it are lost',
    name: 'client-id',
    options: [YES],
    examples: ['session delete sensor-17', 'session delete sensor-17 --yes', 'session delete sensor-17 --yes -o json'],
    action: (clientId, { yes = false }) => ({ kind: 'session-delete', clientId, isConfirmed: yes }),
  },
];

const JOURNAL_PAGES: readonly VerbPage[] = [
  {
    verb: 'status',
    summary: 'Show the state, size and free disk space of the journal',
    name: null,
    options: [],
    examples: ['journal status', 'journal status -o json', 'journal status --data-path ./data'],
    action: () => ({ kind: 'journal-status' }),
  },
  {
    verb: 'verify',
    summary: 'Check every file of a stopped broker for damage',
    description: 'Check every file of a stopped broker for damage. Nothing is changed. Exits with 1 if something is damaged or missing',
    name: null,
    options: [],
    examples: ['journal verify', 'journal verify --data-path ./data', 'journal verify -o json'],
    action: () => ({ kind: 'journal-verify' }),
  },
  {
    verb: 'repair',
    summary: 'Set damaged files of a stopped broker aside, so that it starts without them',
    description:
      'Set damaged files of a stopped broker aside, so that it starts without them. Their records are then missing; nothing is deleted',
    name: null,
    options: [YES],
    examples: ['journal repair', 'journal repair --yes --data-path ./data', 'journal repair --yes -o json'],
    action: (_name, { yes = false }) => ({ kind: 'journal-repair', isConfirmed: yes }),
  },
];

const CLUSTER_PAGES: readonly VerbPage[] = [
  {
    verb: 'status',
    summary: 'Show the leader of the cluster and the state of its metadata',
    name: null,
    options: [],
    examples: ['cluster status', 'cluster status -o json', 'cluster status --data-path ./data'],
    action: () => ({ kind: 'cluster-status' }),
  },
  {
    verb: 'members',
    summary: 'List the nodes of the cluster, and which of them vote',
    description: 'List the nodes of the cluster, and which of them vote. Only the leader knows how far each is behind',
    name: null,
    options: [],
    examples: ['cluster members', 'cluster members -o json', 'cluster members --data-path ./data'],
    action: () => ({ kind: 'cluster-members' }),
  },
  {
    verb: 'join',
    summary: 'Join the cluster of another node',
    description:
      'Join the cluster of another node. This node gives up its own metadata, so it must not have streams, users or rules of its own',
    name: 'address',
    options: [
      new Option('--token <token>', 'secret of the cluster (metadata.token)').conflicts('tokenFile'),
      new Option('--token-file <file>', 'file with the secret in its first line; - reads standard input'),
    ],
    examples: [
      'cluster join 10.0.0.1:1228 --token-file cluster.token',
      'cluster join node-1.example.org:1228 --token "$TOKEN" --data-path ./data',
      'cluster join 127.0.0.1:1228 --token "$TOKEN" -o json',
    ],
    action: (address, { token, tokenFile }) => {
      if (token === undefined && tokenFile === undefined) return 'give the secret of the cluster with --token-file or --token';
      return /^\S+:\d{1,5}$/.test(address)
        ? { kind: 'cluster-join', address, token: token ?? '', tokenFile }
        : 'the address must be host:port';
    },
  },
  {
    verb: 'leave',
    summary: 'Remove a node from the cluster for good',
    description:
      'Remove a node from the cluster for good. It can be this node, or one that is lost. With an empty data_path it can join as a new node',
    name: 'node',
    options: [new Option('--discard-messages', 'delete the messages, retained messages and sessions that only this node has'), YES],
    examples: ['cluster leave node-3 --discard-messages', 'cluster leave 3 --yes', 'cluster leave node-3 --discard-messages --yes -o json'],
    action: (node, { yes = false, discardMessages = false }) => ({
      kind: 'cluster-leave',
      node,
      discardsMessages: discardMessages,
      isConfirmed: yes,
    }),
  },
  {
    verb: 'begin-anew',
    summary: 'Continue as a cluster of one when the other nodes are lost for good',
    description:
      'Continue as a cluster of one, with the metadata of this node, when the others are lost for good and the rest is no majority. Messages that only they had are lost. If one of them comes back, it is refused',
    name: null,
    options: [YES],
    examples: ['cluster begin-anew', 'cluster begin-anew --yes', 'cluster begin-anew --data-path ./data'],
    action: (_name, { yes = false }) => ({ kind: 'cluster-begin-anew', isConfirmed: yes }),
  },
  {
    verb: 'transfer',
    summary: 'Make another node the leader',
    name: 'node',
    options: [],
    examples: ['cluster transfer node-2', 'cluster transfer 2', 'cluster transfer node-2 -o json'],
    action: (node) => ({ kind: 'cluster-transfer', node }),
  },
];

export const TOPICS: readonly Topic[] = [
  { topic: 'cluster', summary: 'Nodes of the cluster and their leader', pages: CLUSTER_PAGES },
  { topic: 'stream', summary: 'Streams and their records', pages: STREAM_PAGES },
  { topic: 'session', summary: 'Sessions of MQTT clients', pages: SESSION_PAGES },
  { topic: 'journal', summary: 'Files of the journal: state, damage, repair', pages: JOURNAL_PAGES },
];
