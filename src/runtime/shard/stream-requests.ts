import type { MainRequests } from './main-requests.js';

/** What protocols want of the catalogue of streams, which main changes. */
export type StreamChange =
  | (StreamSaid & { readonly kind: 'create'; readonly topicConfigs?: readonly TopicConfig[] | undefined })
  /** What is not said stays: others may change that at the same time. */
  | (StreamSaid & { readonly kind: 'alter'; readonly topicConfigs: readonly ConfigChange[] })
  | { readonly kind: 'delete'; readonly name: string };

/** By the names of the settings. */
interface StreamSaid {
  readonly name: string;
  readonly partitions?: number | undefined;
  readonly retention_time?: number | undefined;
  readonly retention_bytes?: number | undefined;
  readonly compact?: boolean | undefined;
  readonly tombstone_time?: number | undefined;
}

interface TopicConfig {
  readonly name: string;
  readonly value: string;
}

export interface ConfigChange {
  readonly name: string;
  /** Null: nothing is said of it any more. */
  readonly value: string | null;
}

/** Answered with why it is not so, in words, or null. */
export type StreamRequests = MainRequests<StreamChange, string | null>;
