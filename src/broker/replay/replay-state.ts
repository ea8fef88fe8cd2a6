import type { Offset, PartitionKey } from '../../journal/ports.js';
import type { ShardId } from '../model.js';
import type { ReplayMessage, ReplayPlaces } from './ports.js';

type Question = Extract<ReplayMessage, { kind: 'replay' }>;

/** What one owner of logs still has for a replay. */
export interface OwnerSide {
  readonly owner: ShardId;
  places: ReplayPlaces;
  /** Of the question under way; 0: none. */
  ticket: number;
  /** The last record of each topic is still to be found; where those are that are still to be read. */
  wantsLatest: boolean;
  chosen: ReplayPlaces;
}

/** A subscription that begins in the past, on the side of the session. */
export interface Replay {
  /** As it was subscribed to. */
  readonly text: string;
  readonly filter: string;
  readonly qos: 0 | 1 | 2;
  readonly identifiers: Uint8Array | null;
  readonly fromMs: number;
  readonly sinceMs: number;
  readonly owners: readonly OwnerSide[];
}

/** A question that is not answered yet. */
export interface OpenReplay {
  readonly from: ShardId;
  readonly question: Question;
  readonly places: Map<PartitionKey, Offset>;
  /** Of `latest`: by topic, that of the longest ago first. */
  readonly latest: Map<string, { readonly place: readonly [PartitionKey, Offset]; readonly timestampMs: number }>;
  /** It is at the end, and goes on after a commit. */
  isAtEnd: boolean;
}
