import type { DurableInterestMessage } from './filters/durable-interest.js';
import type { RetainedPlace, ShardId, StoredMessage } from './model.js';
import type { ClaimOutcome, QueueMessage } from './ports.js';

/** Messages between the brokers of two shards. Small, rare; encoded by msgpackr in runtime/links/envelope.ts. */
export type PeerMessage =
  | {
      readonly kind: 'interest-add';
      /** 0: no answer is wanted. */
      readonly ticket: number;
      readonly filter: string;
      readonly wantsRetained: boolean;
      /** The answer waits until the retained messages that the receiver has published are stored. */
      readonly awaitsRetained?: boolean;
      /** Of a shared subscription: how many members it has there, and what that shard calls the group. 0 for others. */
      readonly members: number;
      readonly group: number;
    }
  | {
      readonly kind: 'interest-added';
      readonly ticket: number;
      readonly retained: readonly StoredMessage[];
      readonly more: readonly RetainedPlace[];
    }
  | { readonly kind: 'interest-remove'; readonly filter: string }
  /** Of groups by the receiver's number: how many members of the sender are free, and how many messages they have in hand. */
  | { readonly kind: 'shared-loads'; readonly loads: readonly (readonly [group: number, free: number, load: number])[] }
  | { readonly kind: 'claim'; readonly ticket: number; readonly clientId: string; readonly owner: string; readonly discard: boolean }
  | {
      readonly kind: 'surrender';
      readonly ticket: number;
      readonly clientId: string;
      /** Of the claimant; null: the registrar itself wants it gone. */
      readonly owner: string | null;
      readonly discard: boolean;
      readonly claimant: ShardId;
    }
  | { readonly kind: 'surrendered'; readonly ticket: number; readonly clientId: string; readonly outcome: ClaimOutcome }
  | { readonly kind: 'claimed'; readonly ticket: number; readonly clientId: string; readonly outcome: ClaimOutcome }
  | { readonly kind: 'release'; readonly clientId: string }
  /** `claimedAtMs`: of sessions that the journal has kept, when a connection had each of them last. Empty for those that are in use. */
  | { readonly kind: 'holds'; readonly clientIds: readonly string[]; readonly claimedAtMs: readonly number[] }
  /** `peer` died: who gave it sessions that it had not kept has them again, and says so by `holds`. */
  | { readonly kind: 'return'; readonly peer: ShardId }
  /** A later state of the session is on another shard. */
  | { readonly kind: 'outdated'; readonly clientId: string }
  | DurableInterestMessage
  | QueueMessage;
