import type { RetainedPlace, StoredMessage } from '../core/model.js';
import type { PeerRequestMessage } from '../core/peers/ports.js';
import type { DurableInterestMessage } from './routes/durable-interest.js';
import type { ShapedChanges } from './routes/shaped-filters.js';

/** Messages between the brokers of two shards. They are encoded in runtime/core/links/envelope.ts. */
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
  | {
      readonly kind: 'shared-loads';
      readonly loads: readonly (readonly [group: number, free: number, load: number])[];
      /** All filters whose receivers lag at the sender. */
      readonly lagging?: readonly string[];
      /** Changes of the filters that the sender watches by shapes. They use this kind because version 0.11 ignores them here. */
      readonly shaped?: ShapedChanges;
    }
  /** The sender has told all its interest from before: at its start, or to the successor of a shard. */
  | {
      readonly kind: 'interest-told';
      /** In a cluster, the revision of the streams by which the sender chose the filters. */
      readonly revision?: number;
    }
  /** Several messages about filters (routes/interest-batches.ts). */
  | { readonly kind: 'interest-batch'; readonly messages: readonly PeerMessage[] }
  | DurableInterestMessage
  | PeerRequestMessage;
