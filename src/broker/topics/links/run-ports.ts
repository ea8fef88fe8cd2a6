import type { GroupId } from '../../../journal/ports.js';
import type { ShardId } from '../../core/model.js';
import type { TopicConnection } from '../clients/topic-connection.js';
import type { Appended } from '../publish/appended.js';
import type { LoggedRun } from '../publish/logged-run.js';

/** The way of runs into the log groups that other shards lead. */
export interface AppendLink {
  send(run: LoggedRun): void;
  onAnswer(firstTicket: number, count: number, outcome: Appended): void;
  /** Refuses the unanswered runs for the lane of this group, and lets their publishers be read again. */
  onLaneDown(group: GroupId): void;
  onShardReplaced(shard: ShardId): void;
}

/** Holds publishers back while the link to a shard is congested. */
export interface LinkThrottle {
  hold(connection: TopicConnection, shard: ShardId): void;
  /** Calls back when the link moves again, but after two ticks at the latest: a shard that hangs must not stop all answers. */
  whenRelieved(shard: ShardId, done: () => void): void;
  release(shard: ShardId): void;
  onTick(): void;
}
