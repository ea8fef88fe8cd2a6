import type { AclRuleValue } from '../../../src/metadata/catalogue/resources.js';
import type { StreamSettings } from '../../../src/settings/journal-schema.js';

export type AccessRule = Omit<AclRuleValue, 'qos' | 'retain'>;

/** The storage counts only when the stream is created. */
export type StreamOptions = Partial<Omit<StreamSettings, 'name'>>;

export interface Sink {
  readonly name: string;
  readonly filter: string;
  /** The stream that stores the filter's topics. It has one partition. */
  readonly stream: string;
  /** Gets the payload of each message that reaches the target. */
  readonly take: (payload: Buffer) => void;
}

/** What scenes change as an operator. Each call outlasts crashes, and returns when the change is in force. */
export interface Operator {
  /** Creates or changes a stream of the default tenant. @returns false if the broker refuses. */
  putStream(name: string, options: StreamOptions): Promise<boolean>;
  /** The tenant admits anonymous clients. */
  createTenant(name: string): Promise<void>;
  /** Deletes the tenant with everything in it. */
  deleteTenant(name: string): Promise<void>;
  putRule(rule: AccessRule): Promise<void>;
  /** @returns a function that stops its target. */
  createSink(sink: Sink): Promise<() => void>;
  /** Counts a text in the entries of one node's log. Null if those cannot be read from outside. */
  timesStored(text: string): number | null;
}
