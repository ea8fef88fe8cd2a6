import type { AccessAction } from '../../../src/base/access-actions.js';
import type { TenantQuotas } from '../../../src/metadata/catalogue/resources.js';
import type { Scene } from './scene.js';

/** An action of an access rule, or being a superuser. */
export type Right = AccessAction | 'superuser';

/** The quotas of a tenant, and those that Kafka's tools set for a user. */
export type Quota = keyof TenantQuotas | 'producer_byte_rate' | 'consumer_byte_rate';

/** `refused`: for lack of a right. `limited`: refused, dropped or delayed by a quota. */
export type Outcome = 'done' | 'refused' | 'limited';

/** The outcome of an operation that waits for a message: it is done if the message arrives. */
export interface Delivery {
  /** Publishes the message, as a superuser. */
  send(): Promise<void>;
  hasArrived(): boolean;
  /** It is the answer to a request, which fails to arrive only if a rate has paused the connection. */
  readonly isAnswer?: boolean;
}

export type Attempt = () => Promise<Outcome | Delivery>;

/** One row of the table. */
export interface Operation {
  /** The request or packet, as the protocol's specification names it. */
  readonly request: string;
  /** What distinguishes it from other rows of that request. */
  readonly variant?: string;
  /** It needs all of these rights, and no other. */
  readonly needs: readonly Right[];
  /** Each of these quotas limits it, and no other. */
  readonly limitedBy?: readonly Quota[];
  /** Connects, and sets up what the attempt needs. Rules are in force by then, and quotas are not yet. */
  prepare(scene: Scene): Promise<Attempt>;
}

/** The rows of one folder of `src/protocols`. */
export interface ProtocolTable {
  readonly operations: readonly Operation[];
  /** What the protocol offers, taken from the product: each name must be the `request` of a row, or part of a `variant`. */
  offered(scene: Scene): Promise<readonly string[]>;
}

/** What limits every new message. */
export const PUBLISH_RATES: readonly Quota[] = ['messagesPerSecond', 'bytesPerSecond', 'producer_byte_rate'];
