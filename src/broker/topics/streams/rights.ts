import { type Identity, isAllowedInAmqp, isUnverified, type Rights, type RightsBook } from '../../../auth/ports.js';
import { isRestRule, type NamedAction } from '../../../base/access-actions.js';
import { creatorOf } from '../../../base/stream-creator.js';
import { isSessionKey } from '../../../base/tenant-names.js';
import type { ShardContext } from '../context.js';
import { RETAINED } from './definition.js';
import type { HeldTopics } from './held-topics.js';

/*
  What a client may do with a whole stream is what a stream rule says for it. Where none does, it follows from the rules about the MQTT
  topics whose messages are in the stream: a client that may subscribe to all of them may read it, and one that may publish to all of them
  may write to it. Once there are stream rules, only topic rules that name these topics count (auth/acl/stream-rights.ts).

  No client has any right on the internal stream `mqtt.retained`, not even a superuser: it has the retained messages of all tenants, and
  of deleted ones until compaction removes them.
*/

const MANAGING_STREAMS = ['alter-stream', 'configure-stream', 'delete-stream'] as const;
type Managing = (typeof MANAGING_STREAMS)[number] | 'delete-group';

export function isManaging(action: NamedAction): action is (typeof MANAGING_STREAMS)[number] {
  return MANAGING_STREAMS.some((managing) => managing === action);
}

/** Who wants to do something. */
export interface Claimant {
  /** Null: it has not said who it is. */
  readonly identity: Identity | null;
  rightsBy(book: RightsBook): Rights;
}

/** @param otherwise what is so where no rule about streams decides. */
function mayDo(
  { access: { rights } }: ShardContext,
  client: Claimant,
  action: NamedAction,
  name: string,
  otherwise: (verdict: 'closed' | 'open') => boolean,
): boolean {
  if (isSessionKey(name)) return false; // It would be a group or a transactional id of another tenant.
  const { verdict } = client.rightsBy(rights).rulingOn(action, name);
  return verdict === 'allow' || (verdict !== 'deny' && otherwise(verdict));
}

export function mayRead(context: ShardContext, client: Claimant, { name, isInternal, filters }: HeldTopics): boolean {
  return (
    !isInternal &&
    mayDo(context, client, 'read-stream', name, () => client.rightsBy(context.access.rights).coversStream('subscribe', filters))
  );
}

export function mayWrite(context: ShardContext, client: Claimant, { name, isInternal, filters }: HeldTopics): boolean {
  return (
    !isInternal &&
    mayDo(context, client, 'write-stream', name, () => client.rightsBy(context.access.rights).coversStream('publish', filters))
  );
}

/** Whether it may know that the topic is there. */
export function mayDescribe(context: ShardContext, client: Claimant, topic: HeldTopics): boolean {
  const own = client.rightsBy(context.access.rights);
  const mayOtherwise = (): boolean =>
    mayRead(context, client, topic) ||
    mayWrite(context, client, topic) ||
    MANAGING_STREAMS.some((action) => own.rulingOn(action, topic.name).verdict === 'allow');
  return !topic.isInternal && mayDo(context, client, 'describe-stream', topic.name, mayOtherwise);
}

/** Who makes a topic without a rule that says so is to use it both ways. @param filters of MQTT topics whose messages would be in it. */
export function mayCreate(context: ShardContext, client: Claimant, name: string, filters: readonly string[]): boolean {
  const own = client.rightsBy(context.access.rights);
  return mayDo(
    context,
    client,
    'create-stream',
    name,
    () => own.coversStream('subscribe', filters) && own.coversStream('publish', filters),
  );
}

/** Whether the client may change or delete a stream, or delete a consumer group. The home of a group checks its owner. */
export function mayManage(context: ShardContext, client: Claimant, action: Managing, name: string): boolean {
  if (name === RETAINED && action !== 'delete-group') return false;
  if (!mayDo(context, client, action, name, isOpen)) return false;
  if (overrulesOwner(context, client, action, name)) return true;
  // Without a rule of its own, managing is for tenants without rules about topics.
  return !client.rightsBy(context.access.rights).hasTopicRules && (action === 'delete-group' || ownsStream(context, client, name));
}

/** Like `mayManage`, for a request that changes a stream. A refusal is logged. */
export function admitToManage(context: ShardContext, client: Claimant, action: Managing, stream: string): boolean {
  if (mayManage(context, client, action, stream)) return true;
  const fields = { tenant: client.identity?.tenant ?? '', user: client.identity?.user ?? '', stream };
  context.observers.ruleAdvice.info('access.rule-needed', `a change of a stream was refused; it needs a rule for ${action}`, fields);
  return false;
}

/** Whether the client is a superuser, or has a rule that allows the action regardless of the name's owner. */
export function overrulesOwner({ access: { rights } }: ShardContext, client: Claimant, action: NamedAction, name: string): boolean {
  const { verdict, rule } = client.rightsBy(rights).rulingOn(action, name);
  return verdict === 'allow' && !isRestRule(rule);
}

/** A vhost permission counts as in RabbitMQ. On a broker that has never had a credential, all streams belong to everybody. */
function ownsStream({ streams, access: { authenticator, rights } }: ShardContext, { identity }: Claimant, name: string): boolean {
  if (identity === null) return false;
  const stream = streams.find(identity.tenant, name);
  if (stream === undefined || creatorOf(stream) === identity.user) return true;
  if (isUnverified(identity) && !authenticator.hasHadCredentials()) return true;
  return rights.permissionOf(identity)?.allows('configure', name) === true;
}

/** Until a rule is about groups, every user of the tenant may use those that have no other owner. So it is with transactional ids. */
export function mayUseGroup(context: ShardContext, client: Claimant, groupId: string): boolean {
  return mayDo(context, client, 'use-group', groupId, isOpen);
}

export function mayDescribeGroup(context: ShardContext, client: Claimant, groupId: string): boolean {
  const mayOtherwise = (): boolean => mayUseGroup(context, client, groupId) || mayManage(context, client, 'delete-group', groupId);
  return mayDo(context, client, 'describe-group', groupId, mayOtherwise);
}

export function mayUseTransaction(context: ShardContext, client: Claimant, transactionalId: string): boolean {
  return mayDo(context, client, 'use-transaction', transactionalId, isOpen);
}

export function mayDescribeTransaction(context: ShardContext, client: Claimant, transactionalId: string): boolean {
  const mayOtherwise = (): boolean => mayUseTransaction(context, client, transactionalId);
  return mayDo(context, client, 'describe-transaction', transactionalId, mayOtherwise);
}

/** Any of them. @param topic what it is about: of a group or transactional id the name counts. */
export function may(context: ShardContext, client: Claimant, action: NamedAction, topic: HeldTopics): boolean {
  const { name, filters } = topic;
  switch (action) {
    case 'read-stream':
      return mayRead(context, client, topic);
    case 'write-stream':
      return mayWrite(context, client, topic);
    case 'describe-stream':
      return mayDescribe(context, client, topic);
    case 'create-stream':
      return mayCreate(context, client, name, filters);
    case 'alter-stream':
    case 'configure-stream':
    case 'delete-stream':
    case 'delete-group':
      return mayManage(context, client, action, name);
    case 'use-group':
      return mayUseGroup(context, client, name);
    case 'describe-group':
      return mayDescribeGroup(context, client, name);
    case 'use-transaction':
      return mayUseTransaction(context, client, name);
    case 'describe-transaction':
      return mayDescribeTransaction(context, client, name);
    default:
      return isAllowedInAmqp(
        client.rightsBy(context.access.rights),
        client.identity === null ? null : context.access.rights.permissionOf(client.identity),
        action,
        name,
      );
  }
}

function isOpen(verdict: 'closed' | 'open'): boolean {
  return verdict === 'open';
}
