import { createHash } from 'node:crypto';
import { type AccessAction, actionsOn, ORDER_CLOSING, thingOf } from './access-actions.js';

const NAME_DIGITS = 12;

interface DeletedRule {
  readonly tenant: string;
  readonly actions: readonly AccessAction[];
  readonly filter: string;
}

export interface ClosingRule extends DeletedRule {
  readonly name: string;
  readonly order: number;
  readonly permission: 'deny';
  readonly principal: { readonly kind: 'any'; readonly value: '' };
  readonly qos: readonly never[];
  readonly retain: 'any';
}

/** A kind of resource without rules is open. This rule takes the place of a deleted one: it allows nothing, and keeps the kind closed. */
export function closingRuleFor({ tenant, actions, filter }: DeletedRule): ClosingRule {
  const thing = thingOf(actions);
  const digest = createHash('sha256').update(filter).digest('hex').slice(0, NAME_DIGITS);
  return {
    tenant,
    name: thing === 'stream' ? `closed-streams-${digest}` : `closed-${thing}s`,
    order: ORDER_CLOSING,
    permission: 'deny',
    principal: { kind: 'any', value: '' },
    actions: actionsOn(thing),
    filter: thing === 'stream' ? filter : thing === 'topic' ? '#' : '*',
    qos: [],
    retain: 'any',
  };
}
