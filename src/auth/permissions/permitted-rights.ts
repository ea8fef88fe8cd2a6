import { AMQP_ACTIONS, type NamedAction, type TopicAction } from '../../base/access-actions.js';
import { vhostOfTenant } from '../../base/vhost-names.js';
import { overlap, parsePattern } from '../acl/topic-pattern.js';
import type {
  Decision,
  Identity,
  IndexedStream,
  PermissionRight,
  Rights,
  Ruling,
  StreamIndex,
  SubscribeAnswer,
  TopicVariables,
  VhostPermission,
} from '../ports.js';

const TOPIC_EXCHANGE = 'amq.topic';
/** Stands where the name of a rule would. */
const BY_PERMISSION = '(vhost permission)';
const DENIED: Ruling = { verdict: 'deny', rule: BY_PERMISSION };
const WILDCARD = /[+#]/;

/** The pattern that must match the name. Null: any user of the vhost has the right. */
const RIGHT_OF: Readonly<Record<NamedAction, PermissionRight | 'any' | null>> = {
  'read-stream': 'read',
  'write-stream': 'write',
  'describe-stream': 'any',
  'create-stream': 'configure',
  'alter-stream': 'configure',
  'configure-stream': 'configure',
  'delete-stream': 'configure',
  'use-group': null,
  'describe-group': null,
  'delete-group': 'configure',
  'use-transaction': null,
  'describe-transaction': null,
  ...AMQP_ACTIONS,
};

/**
 * Narrows the rights that the access rules give to what a user's permission allows, so that other protocols are no way around it. MQTT
 * topics are routing keys of `amq.topic`, and streams are matched by name. An AMQP client has been checked by the names of its queues and
 * exchanges already, so only its ways between topics and streams are narrowed.
 *
 * The name of a stream is also a topic. That topic needs the permission on the stream, or `amq.topic` would open every stream queue.
 * A filter of the stream acts as a binding: the topics that it matches need only `amq.topic`.
 */
export class PermittedRights implements Rights {
  readonly isUnlimited = false;
  readonly hasTopicRules: boolean;
  readonly #base: Rights;
  readonly #permission: VhostPermission;
  readonly #variables: TopicVariables;
  readonly #isAmqp: boolean;
  readonly #mayUseTopics: Readonly<Record<'write' | 'read', boolean>>;
  readonly #tenant: string;
  readonly #streams: StreamIndex;

  constructor(base: Rights, permission: VhostPermission, identity: Identity, streams: StreamIndex) {
    this.hasTopicRules = base.hasTopicRules;
    this.#base = base;
    this.#permission = permission;
    this.#variables = {
      username: (identity.loggedInAs ?? identity).user,
      vhost: vhostOfTenant(identity.tenant),
      client_id: identity.clientId,
    };
    this.#isAmqp = identity.account !== undefined;
    this.#mayUseTopics = { write: permission.allows('write', TOPIC_EXCHANGE), read: permission.allows('read', TOPIC_EXCHANGE) };
    this.#tenant = identity.tenant;
    this.#streams = streams;
  }

  mayPublish(topic: string, qos: 0 | 1 | 2, isRetained: boolean): boolean {
    return this.#allows('write', topic) && this.#base.mayPublish(topic, qos, isRetained);
  }

  mayStore(topic: string): boolean {
    return this.#closedStreamOf('write', topic) === undefined;
  }

  /** A stream that collects the topics of a wildcard would give away, or take in, routing keys that a topic permission forbids. */
  coversStream(action: TopicAction, filters: readonly string[]): boolean {
    const isLimited = this.#permission.limitsTopics(action === 'publish' ? 'write' : 'read', TOPIC_EXCHANGE);
    return !(isLimited && filters.some((filter) => WILDCARD.test(filter))) && this.#base.coversStream(action, filters);
  }

  maySubscribe(filter: string, qos: 0 | 1 | 2): SubscribeAnswer {
    const own = this.#answerTo(filter);
    const answer = own === 'no' ? own : this.#base.maySubscribe(filter, qos);
    if (answer !== 'yes') return answer;
    // Checking each delivered topic is cheaper than comparing each filter with all streams of the tenant.
    return !this.#isAmqp && WILDCARD.test(filter) ? 'guarded' : own;
  }

  mayReceive(topic: string): boolean {
    return this.#allows('read', topic) && this.#base.mayReceive(topic);
  }

  mayReplay(streamId: number, topic: string): boolean {
    const isReadable = this.#isAmqp || this.#permission.allows('read', this.#streams.byId(streamId)?.name ?? '');
    return isReadable && this.#allows('read', topic) && this.#base.mayReplay(streamId, topic);
  }

  rulingOn(action: NamedAction, name: string): Ruling {
    const right = RIGHT_OF[action];
    const isAllowed = this.#isAmqp || (right === null ? this.#permission.isGranted : this.#permission.allows(right, name));
    return isAllowed ? this.#base.rulingOn(action, name) : DENIED;
  }

  decide(action: TopicAction, topic: string, qos: 0 | 1 | 2, isRetained: boolean): Decision {
    const own = action === 'subscribe' ? this.#answerTo(topic) : this.#allows('write', topic) ? 'yes' : 'no';
    if (own === 'no') return { verdict: 'deny', rules: [BY_PERMISSION] };
    const decision = this.#base.decide(action, topic, qos, isRetained);
    const isWhole = own === 'yes' && !(action === 'subscribe' && this.#matchesClosedStream(topic));
    return isWhole || decision.verdict === 'deny' ? decision : { verdict: 'partly', rules: [...decision.rules, BY_PERMISSION] };
  }

  explain(action: TopicAction | 'receive', topic: string, qos: 0 | 1 | 2, isRetained: boolean): string {
    const right = action === 'publish' ? 'write' : 'read';
    const isAllowed = action === 'subscribe' ? this.#answerTo(topic) !== 'no' : this.#allows(right, topic);
    if (isAllowed) return this.#base.explain(action, topic, qos, isRetained);
    const stream = WILDCARD.test(topic) ? undefined : this.#closedStreamOf(right, topic);
    const resource = stream === undefined ? `this topic of ${TOPIC_EXCHANGE}` : `the stream ${stream.name}, whose name is this topic`;
    return `the user's permissions in vhost '${this.#variables.vhost}' give no ${right} access to ${resource}`;
  }

  #answerTo(filter: string): SubscribeAnswer {
    if (this.#isAmqp) return 'yes';
    if (!WILDCARD.test(filter)) return this.#allows('read', filter) ? 'yes' : 'no';
    if (!this.#mayUseTopics.read) return 'no';
    return this.#permission.limitsTopics('read', TOPIC_EXCHANGE) ? 'guarded' : 'yes';
  }

  #allows(right: 'write' | 'read', topic: string): boolean {
    // AMQP may publish with any routing key, and asks `mayStore` before the message enters a stream.
    if (this.#isAmqp && right === 'write') return true;
    if (this.#closedStreamOf(right, topic) !== undefined) return false;
    if (this.#isAmqp) return true;
    return this.#mayUseTopics[right] && this.#permission.allowsTopic(right, TOPIC_EXCHANGE, topic.replaceAll('/', '.'), this.#variables);
  }

  /** Finds a stream that the topic reaches by its name alone, and on which the user lacks the right. */
  #closedStreamOf(right: 'write' | 'read', topic: string): IndexedStream | undefined {
    for (const stream of this.#streams.ofTopic(this.#tenant, topic)) {
      if (this.#isClosed(right, stream, topic)) return stream;
      if (right === 'write') break; // Only the first stream stores the message.
    }
    return undefined;
  }

  #matchesClosedStream(filter: string): boolean {
    return [...this.#streams.ofTenant(this.#tenant)].some((stream) =>
      this.#streams.filtersOf(stream).some((topic) => matches(filter, topic) && this.#isClosed('read', stream, topic)),
    );
  }

  #isClosed(right: 'write' | 'read', { name, origin, filters }: IndexedStream, topic: string): boolean {
    return origin !== 'system' && !this.#permission.allows(right, name) && !filters.some((filter) => matches(filter, topic));
  }
}

function matches(filter: string, topic: string): boolean {
  return overlap(parsePattern(filter), parsePattern(topic));
}
