/* The options of a stream that act on messages as they arrive. The catalogue stores them, and the broker applies them. */

export const SCHEMA_ACTIONS = ['refuse', 'divert', 'count'] as const;
export type SchemaAction = (typeof SCHEMA_ACTIONS)[number];

/** The publisher hears of an invalid message, wherever its protocol allows that. */
export const SCHEMA_ACTION_DEFAULT: SchemaAction = 'refuse';

export interface SchemaBinding {
  readonly subject: string;
  /** The name of a Protobuf message, if the operator has chosen one. */
  readonly message: string | null;
  readonly action: SchemaAction;
}

/** Plain data. Only a stream with at least one of the options has it. */
export interface StreamIntake {
  readonly tenant: string;
  readonly stream: string;
  readonly storesOrigin: boolean;
  /** One of its filters is below `$events/`. */
  readonly storesEvents: boolean;
  readonly binding: SchemaBinding | null;
}

/** The messages that a stream's schema diverts go to the stream with this prefix before the same name. */
export const INVALID_PREFIX = 'invalid.';

/** Whether a topic or a filter is one of client events. */
export function isEventTopic(topic: string): boolean {
  return topic.startsWith('$events/');
}
