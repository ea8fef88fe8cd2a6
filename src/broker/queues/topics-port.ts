import type { GroupLog } from '../../journal/ports.js';
import type { Gate } from '../topics/gate/ports.js';
import type { Intake } from '../topics/intake/ports.js';
import type { BatchRequest, TopicFeed } from '../topics/publish/ports.js';

/** The services of the topics layer that relays, held records and connectors use. The engine provides them. */
export interface TopicsPort {
  readonly gate: Gate;
  readonly intake: Intake;
  hasTenant(name: string): boolean;
  /** See topics/tenants/README.md. */
  readonly tenants: { numberToStore(name: string): number; wasDeleted(name: string, stored?: number): boolean };
  /** False until a new shard has heard the subscriptions of the other shards. Records appended before that would miss their subscribers. */
  knowsSubscribers(): boolean;
  /** Appends a batch to the open entry of the log group, without checking quotas or schemas. The journal must be writable. */
  appendBatch(log: GroupLog, request: BatchRequest): void;
  /** Sets the receiver of the topic messages that queues are bound to. With null, publishing does no work for queues. */
  setFeed(feed: TopicFeed | null): void;
}
