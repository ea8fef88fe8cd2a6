import { quoted, Refusal } from '../model/refusal.js';

/** The settings of a consumer group. They are stored as JSON. */
export interface GroupConfig {
  readonly mayConsume: boolean;
  readonly mayBroadcast: boolean;
  /** Its gRPC consumers get the messages of a message group one after the other. */
  readonly isOrdered: boolean;
  readonly retriesMax: number;
  /** The delays between the attempts of gRPC push consumers. Null: the delay levels. */
  readonly retryDelaysMs: readonly number[] | null;
  /** The topics from which its remoting consumers pop, if they leave their assignment to the broker. */
  readonly popTopics: readonly string[];
}

export const GROUP_DEFAULTS: GroupConfig = {
  mayConsume: true,
  mayBroadcast: true,
  isOrdered: false,
  retriesMax: 16,
  retryDelaysMs: null,
  popTopics: [],
};

export function requireConsuming(group: string, { mayConsume }: Pick<GroupConfig, 'mayConsume'>): void {
  if (!mayConsume) throw new Refusal('forbidden', `consumption is disabled for group ${quoted(group)}`);
}
