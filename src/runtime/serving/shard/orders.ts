import type { MessagePort } from 'node:worker_threads';
import type { AccessReport } from '../../../auth/audit/access-events.js';
import type { ClockAnchor } from '../../../base/arrival-clock.js';
import type { ShardId } from '../../../broker/core/model.js';
import type { EventPart, EventWants } from '../../../broker/topics/observe/live-events.js';
import type { ServerMessage } from '../../../broker/topics/observe/server-message.js';
import type { BridgeReport } from '../../../connectors/mqtt/bridge.js';
import type { JournalShape } from '../../../journal/placement.js';
import type { TracePart, TraceSpec } from '../../../protocols/mqtt/trace/trace.js';
import type { ListenerDefinition } from '../../../settings/listeners.js';
import type { Settings } from '../../../settings/schema.js';
import type { TlsMaterial } from '../../../transport/tls/material.js';
import type { ClusterPlan } from '../../cluster/formation/ports.js';
import type { PeerRings } from '../../core/links/links.js';
import type { ThreadNotice } from '../../core/threads/worker.js';
import type { TieringSummary } from '../storage/tiering-summary.js';
import type { ClientChanges } from './kafka-catalogue.js';
import type { ShardAnswers, ShardQuestion } from './questions.js';
import type { StreamChange, StreamFault } from './stream-requests.js';

/*
  What main and a shard tell each other beside the rings: rare, and able to carry shared memory, which a ring is not. It goes by
  the worker's message port, in order, and what a shard said before it died still arrives.
*/

/** A listener whose connections shards take. */
export interface ListenerHandOver {
  /** Its tag is main's: the same while there is a listener of that name. */
  readonly definition: ListenerDefinition;
  /** The real one, never 0; 0 of a unix socket. */
  readonly port: number;
  /** The listening descriptor to accept from (node transport); -1 if main accepts and deals, or uWebSockets.js listens by itself. */
  readonly descriptor: number;
  /** The library that serves WebSockets; null: a listener of another kind. */
  readonly engine: 'native' | 'uws' | 'ws' | null;
}

/** Everything a shard starts from; main hands it over. */
export interface ShardHandOver {
  readonly shard: ShardId;
  /** Those in force: the order `settings` puts others in their place. */
  settings: Settings;
  readonly transportKind: 'native' | 'node';
  /** Rings, by shard; null for the shard itself. */
  readonly peers: readonly (PeerRings | null)[];
  readonly fromMain: SharedArrayBuffer;
  /** Memory of ThreadCells. */
  readonly cells: SharedArrayBuffer;
  /** Memory of the transport's counters, as Float64. */
  readonly counters: SharedArrayBuffer;
  /** Memory of ShardMetrics. */
  readonly metrics: SharedArrayBuffer;
  readonly listeners: readonly ListenerHandOver[];
  /** Connections by listener: memory of ListenerCells. */
  readonly listenerCells: SharedArrayBuffer;
  /** See `PlaceCells`. */
  readonly placeCells?: SharedArrayBuffer;
  /** Certificates and keys by the listener's tag, as far as they are there. */
  readonly tls: ReadonlyMap<number, TlsMaterial>;
  /** The shard takes the place of one that died. */
  readonly replacesDead: boolean;
  /** Random per process. */
  readonly hashSeed: number;
  /** From which all shards of the process count when messages came. */
  readonly clockAnchor: ClockAnchor;
  /** Unique to this node. */
  readonly brokerId: string;
  /** Memory of the quotas that are counted over all shards. */
  readonly quotas: SharedArrayBuffer;
  /** The order `mode` may put another in its place before the shard opens. */
  shape: JournalShape;
}

/** What the shard of a member of a cluster starts from. */
export interface Membership {
  readonly plan: ClusterPlan;
  /** The thread's port of the hub. */
  readonly port: MessagePort;
}

export type ShardFailure = 'throw' | 'hang';

export type ShardOrder =
  /** Comes before the first catalogue. Without it, or with null, the node is a broker by itself. */
  | { readonly kind: 'mode'; readonly shape: JournalShape; readonly membership: Membership | null }
  /** The plan of the cluster has changed. */
  | { readonly kind: 'plan'; readonly plan: ClusterPlan }
  /** The hub was replaced. */
  | { readonly kind: 'hub'; readonly port: MessagePort }
  /** A peer died; these are the rings to its successor. */
  | { readonly kind: 'replace-peer'; readonly peer: ShardId; readonly rings: PeerRings }
  /** The descriptor of a listener was opened anew (node transport). */
  | { readonly kind: 'accept-from'; readonly listener: ListenerHandOver }
  /** The process has no descriptors left, or some again: whether WebSocket listeners take connections. Main pauses its own. */
  | { readonly kind: 'pause-accepting' }
  | { readonly kind: 'resume-accepting' }
  /** The whole catalogue, encoded: the first order that a shard waits for. Later again if it was replaced. */
  | { readonly kind: 'catalogue'; readonly chunks: readonly Uint8Array[]; readonly isConfirmed: boolean }
  /** What changed in it, encoded. */
  | { readonly kind: 'catalogue-change'; readonly delta: Uint8Array }
  /** Answered by `answer` with the ticket. */
  | { readonly kind: 'query'; readonly ticket: number; readonly question: ShardQuestion }
  /** In force from now on. */
  | ({ readonly kind: 'settings'; readonly settings: Settings } & Pick<ShardHandOver, 'listeners' | 'tls'>)
  /** Certificates and keys of a listener, from now on. */
  | { readonly kind: 'tls'; readonly tag: number; readonly material: TlsMaterial }
  /** What became of `change-stream`. */
  | { readonly kind: 'stream-changed'; readonly ticket: number; readonly fault: StreamFault }
  /** What became of `change-catalogue`: of each command why not, in words, or null. */
  | { readonly kind: 'catalogue-changed'; readonly ticket: number; readonly faults: readonly (string | null)[] }
  /** The way to authentication; null: its thread died, and is started again. */
  | { readonly kind: 'auth'; readonly port: MessagePort | null }
  /** The port to the storage thread; null if that thread has died and is started again. */
  | { readonly kind: 'storage'; readonly port: MessagePort | null }
  /** The port of a connector thread whose requests this shard carries. */
  | { readonly kind: 'connectors'; readonly port: MessagePort }
  /** What the server itself says under `$SYS`. `areCurrent`: the numbers as they are now, kept for later subscribers. */
  | {
      readonly kind: 'server-messages';
      readonly messages: readonly ServerMessage[];
      readonly areCurrent: boolean;
      readonly arePublished: boolean;
    }
  /** Which packets are noted from now on; they come by `traced`. */
  | { readonly kind: 'traces'; readonly specs: readonly TraceSpec[] }
  /** What listeners want from now on; it comes by `events`. */
  | { readonly kind: 'listen'; readonly wants: EventWants }
  /** Tell clients and let them go; answered by `drained`. */
  | { readonly kind: 'drain' }
  /** Close everything and end. */
  | { readonly kind: 'stop' }
  /** Fail as by a bug: throw an uncaught error, or never come back. For tests of the supervision. */
  | { readonly kind: 'fail'; readonly how: ShardFailure };

/** What a shard reports every second, for status pages. */
export interface ShardStatus {
  readonly connections: number;
  readonly sessions: number;
  readonly subscriptions: number;
  readonly retained: number;
  /** Bytes that wait for other shards outside the rings. */
  readonly linkBytesWaiting: number;
  /** Messages that were dropped because another shard did not keep up. */
  readonly linkDroppedMessages: number;
  /** How much of its work it leaves undone; 0: nothing. */
  readonly shedLevel: number;
  readonly isJournalFull: boolean;
  /** Those of this shard. */
  readonly bridges: readonly BridgeReport[];
  /** Null on a node without a remote store, unless a stream needs one. */
  readonly tiering: TieringSummary | null;
  readonly damage: readonly DamageReport[];
  readonly limits: LimitReport;
}

/** The limits that are nearly used up. All shards see the same totals, so the latest report of any shard counts. */
export interface LimitReport {
  readonly atMs: number;
  readonly uses: readonly LimitUse[];
}

export interface LimitUse {
  /** The name of a setting, or the quota with its tenant. */
  readonly subject: string;
  readonly used: number;
  readonly max: number;
}

/** Stored data that is damaged, or was a moment ago. */
export interface DamageReport {
  /** A lane, a shard or the catalogue. */
  readonly subject: string;
  readonly why: string;
}

/** `fault`: what keeps the shard from answering, in words; null if nothing does. */
export type ShardAnswer = { readonly fault: null; readonly body: ShardAnswers[ShardQuestion['kind']] } | { readonly fault: string };

export type ShardNotice =
  | { readonly kind: 'serving' }
  | { readonly kind: 'drained' }
  | { readonly kind: 'status'; readonly status: ShardStatus }
  | { readonly kind: 'answer'; readonly ticket: number; readonly answer: ShardAnswer }
  | { readonly kind: 'traced'; readonly parts: readonly TracePart[] }
  /** What clients did and published, while somebody listens. */
  | { readonly kind: 'events'; readonly part: EventPart }
  /** A client wants a stream, or none: answered by `stream-changed`. */
  | { readonly kind: 'change-stream'; readonly ticket: number; readonly change: StreamChange }
  /** A client wants changes of the catalogue: answered by `catalogue-changed`. */
  | { readonly kind: 'change-catalogue'; readonly ticket: number; readonly changes: ClientChanges }
  /** The journal cannot be written any more: the node must end. */
  | { readonly kind: 'journal-failed' }
  /** A peer does not read its ring. */
  | { readonly kind: 'peer-stuck'; readonly peer: ShardId }
  /** Clients that were let in or refused. */
  | { readonly kind: 'access'; readonly report: AccessReport }
  | ThreadNotice;
