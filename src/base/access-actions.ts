/*
  What rules of access allow and forbid. The filter of a rule is read by the kind of thing that its actions are about:

    topic         an MQTT topic filter, `site/+/temp`
    the others    a name, the beginning of names (`billing-*`), or all (`*`)

  A stream is a topic of Kafka.
*/

export const ACCESS_ACTIONS = {
  publish: 'topic',
  subscribe: 'topic',
  'read-stream': 'stream',
  'write-stream': 'stream',
  /** See that it is there. Who may do something else with it may do that. */
  'describe-stream': 'stream',
  'create-stream': 'stream',
  /** Give it more partitions. */
  'alter-stream': 'stream',
  'configure-stream': 'stream',
  'delete-stream': 'stream',
  'use-group': 'group',
  'describe-group': 'group',
  'delete-group': 'group',
  'use-transaction': 'transaction',
  'describe-transaction': 'transaction',
  /** The rights of AMQP, as RabbitMQ defines them. */
  'configure-queue': 'queue',
  'write-queue': 'queue',
  'read-queue': 'queue',
  'configure-exchange': 'exchange',
  'write-exchange': 'exchange',
  'read-exchange': 'exchange',
} as const;

export type AccessAction = keyof typeof ACCESS_ACTIONS;
export type AccessThing = (typeof ACCESS_ACTIONS)[AccessAction];
export type TopicAction = 'publish' | 'subscribe';
/** About something that has a name. */
export type NamedAction = Exclude<AccessAction, TopicAction>;

/** The actions on queues and exchanges, each with the pattern of a permission that gives it. */
export const AMQP_ACTIONS = {
  'configure-queue': 'configure',
  'write-queue': 'write',
  'read-queue': 'read',
  'configure-exchange': 'configure',
  'write-exchange': 'write',
  'read-exchange': 'read',
} as const;

export type AmqpAction = keyof typeof AMQP_ACTIONS;

export function isAccessAction(text: string): text is AccessAction {
  return Object.hasOwn(ACCESS_ACTIONS, text);
}

export function isTopicAction(action: AccessAction): action is TopicAction {
  return ACCESS_ACTIONS[action] === 'topic';
}

export const ACCESS_ACTION_WORDS: readonly AccessAction[] = Object.keys(ACCESS_ACTIONS).filter(isAccessAction);

/** What a rule is about. All actions of a rule are about one kind of thing. */
export function thingOf(actions: readonly AccessAction[]): AccessThing {
  return ACCESS_ACTIONS[actions[0]];
}

export function actionsOn(thing: AccessThing): readonly AccessAction[] {
  return ACCESS_ACTION_WORDS.filter((action) => ACCESS_ACTIONS[action] === thing);
}

/** The order that marks a closing rule. */
export const ORDER_CLOSING = 2_000_000_000;

interface RuleShape {
  readonly order: number;
  readonly permission: 'allow' | 'deny';
  readonly principal: { readonly kind: string };
  readonly actions: readonly AccessAction[];
  readonly filter: string;
}

/** A closing rule stands where another rule was deleted. It keeps what that rule named closed, and overrides no rule that allows. */
export function isClosingRule({ order, permission, principal, actions, filter }: RuleShape): boolean {
  return order === ORDER_CLOSING && permission === 'deny' && principal.kind === 'any' && (thingOf(actions) !== 'topic' || filter === '#');
}

/** The names of the rules that `--allow-rest` adds begin so. They keep things as they were, so they do not overrule an owner. */
export const REST_RULE = 'the-rest';

/** Such as `the-rest-of-groups`, or `the-rest-2` if the name was taken. */
export function isRestRule(name: string): boolean {
  return /^the-rest(?:-of-[a-z]+)?(?:-\d+)?$/.test(name);
}

export type PersonalKind = 'user' | 'client';

/** A personal rule is about topics, and names one user or one client. A fleet may have one for every device. */
export function isPersonalRule({ principal, actions }: Pick<RuleShape, 'principal' | 'actions'>): boolean {
  return (principal.kind === 'user' || principal.kind === 'client') && thingOf(actions) === 'topic';
}

/** An access rule for this user applies to the clients that have no user name. */
export const ANONYMOUS_PRINCIPAL = '$anonymous';

/** Why no user may have this name, or null. */
export function faultOfUserName(name: string): string | null {
  return name === ANONYMOUS_PRINCIPAL ? `the name ${name} is reserved: in access rules it stands for all anonymous clients` : null;
}
