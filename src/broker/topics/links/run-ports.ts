import type { GroupId } from '../../../journal/ports.js';
import type { ShardId } from '../../core/model.js';
import type { TopicConnection } from '../clients/topic-connection.js';
import type { Appended } from '../publish/appended.js';
import type { LoggedRun } from '../publish/logged-run.js';
import type { WaitingPage } from '../publish/waiting-runs.js';
import type { Plan } from '../routes/ports.js';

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
  release(shard: ShardId): void;
}

/** Delays the answers to committed runs while the shards of their subscribers are behind. */
export interface AnswerThrottle {
  /** Gives WAITS_FOR_SHARDS to the durable rows that have to wait. Call it when their pushes have left. */
  onPushed(pages: readonly WaitingPage[]): void;
  /** Answers a run that has passed a log group without a commit, once its push has left. `endTurn` sees to that. */
  afterPassing(audience: Plan['audience'], answer: () => void): void;
  readonly hasPassingRuns: boolean;
  endTurn(): void;
  /** Ends the waits that are over. */
  review(): void;
  onTick(): void;
}
