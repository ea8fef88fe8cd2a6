import type { Refusal, ReplyName } from '../message/refusal.js';
import type { Pairs } from './codec/values.js';

/** The error conditions of AMQP 1.0 (§2.8.15 to §2.8.18) that the broker uses, without `amqp:` in front. */
export type Condition =
  | 'internal-error'
  | 'not-found'
  | 'unauthorized-access'
  | 'decode-error'
  | 'resource-limit-exceeded'
  | 'not-allowed'
  | 'invalid-field'
  | 'not-implemented'
  | 'resource-locked'
  | 'precondition-failed'
  | 'resource-deleted'
  | 'illegal-state'
  | 'frame-size-too-small'
  | 'connection:forced'
  | 'connection:framing-error'
  | 'session:handle-in-use'
  | 'session:unattached-handle'
  | 'link:transfer-limit-exceeded'
  | 'link:message-size-exceeded';

/** Why a delivery is rejected, or a link, a session or a connection ends. */
export class Fault {
  readonly condition: Condition;
  readonly description: string;
  readonly info: Pairs | undefined;

  constructor(condition: Condition, description: string, info?: Pairs) {
    this.condition = condition;
    this.description = description;
    this.info = info;
  }
}

const CONDITION_BY_REPLY: Readonly<Record<ReplyName, Condition>> = {
  CONTENT_TOO_LARGE: 'link:message-size-exceeded',
  NO_ROUTE: 'not-found',
  CONNECTION_FORCED: 'connection:forced',
  ACCESS_REFUSED: 'unauthorized-access',
  NOT_FOUND: 'not-found',
  RESOURCE_LOCKED: 'resource-locked',
  PRECONDITION_FAILED: 'precondition-failed',
  FRAME_ERROR: 'connection:framing-error',
  SYNTAX_ERROR: 'decode-error',
  COMMAND_INVALID: 'illegal-state',
  CHANNEL_ERROR: 'illegal-state',
  UNEXPECTED_FRAME: 'illegal-state',
  RESOURCE_ERROR: 'resource-limit-exceeded',
  NOT_ALLOWED: 'not-allowed',
  NOT_IMPLEMENTED: 'not-implemented',
  INTERNAL_ERROR: 'internal-error',
};

/** AMQP 0-9-1 reports a forged user-id and a forbidden vhost with other codes than a missing right. AMQP 1.0 does not. */
export function faultOf(refusal: Refusal): Fault {
  const isForbidden = refusal.text.startsWith('user_id property') || refusal.text.startsWith('access to vhost');
  return new Fault(isForbidden ? 'unauthorized-access' : CONDITION_BY_REPLY[refusal.reply], refusal.text);
}
