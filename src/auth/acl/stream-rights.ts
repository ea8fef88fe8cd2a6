import type { NamedAction, TopicAction } from '../../base/access-actions.js';
import type { Decision, IndexedStream, Rights, Ruling, StreamIndex, SubscribeAnswer } from '../ports.js';
import { overlap, parsePattern } from './topic-pattern.js';

/*
  The rights of a client where rules about streams exist. They hold for MQTT topics too: a topic needs the topic rules, and its stream must
  not be withheld.

    what the stream rules say for this client    access by an MQTT topic                    access to the whole stream (Kafka)
    allow                                        by the topic rules                         yes
    deny                                         no                                         no
    nothing, but a rule names the stream         by a specific topic rule                   by specific topic rules for all its topics
    nothing, and no rule names the stream        by the topic rules                         by specific topic rules for all its topics

  A specific topic rule has a level that is no wildcard: `site/#` is one, and `#` is not. So "allow the rest" opens no protected stream,
  while a device keeps its own topics without getting the whole stream.

  The catch-all stream holds the topics of all devices that have no other stream. Only its exact name protects it, so that a rule for `*`
  does not lock out every device.
*/

type Qos = 0 | 1 | 2;
type StreamAction = 'read-stream' | 'write-stream';

export interface StreamRightsParts {
  readonly tenant: string;
  readonly streams: StreamIndex;
  /** What the client may do by the rules about topics, groups and transactional ids. */
  readonly base: Rights;
  /** Its topic rules, without those that allow by wildcards alone. */
  readonly specific: Rights;
  /** A rule that names the stream, for whichever client; null: none does. */
  readonly ruleNaming: (stream: string, isExact: boolean) => string | null;
}

/** Why the stream rules keep a stream from the client. */
interface Obstacle {
  readonly stream: IndexedStream;
  readonly rule: string;
  /** A rule denies it, so no topic rule helps. */
  readonly isDenied: boolean;
}

export class StreamRights implements Rights {
  readonly isUnlimited = false;
  readonly hasTopicRules: boolean;
  readonly #parts: StreamRightsParts;

  constructor(parts: StreamRightsParts) {
    this.#parts = parts;
    this.hasTopicRules = parts.base.hasTopicRules;
  }

  mayPublish(topic: string, qos: Qos, isRetained: boolean): boolean {
    return this.#parts.base.mayPublish(topic, qos, isRetained) && this.#publishObstacle(topic, qos, isRetained) === null;
  }

  maySubscribe(filter: string, qos: Qos): SubscribeAnswer {
    const answer = this.#parts.base.maySubscribe(filter, qos);
    if (answer === 'no') return answer;
    // Checking each delivered topic is cheaper than comparing each filter with all streams of the tenant.
    if (hasWildcard(filter)) return 'guarded';
    return this.#receiveObstacle(filter) === null ? answer : 'no';
  }

  mayReceive(topic: string): boolean {
    return this.#parts.base.mayReceive(topic) && this.#receiveObstacle(topic) === null;
  }

  mayReplay(streamId: number, topic: string): boolean {
    const stream = this.#parts.streams.byId(streamId);
    return stream !== undefined && this.mayReceive(topic) && this.#readObstacle(stream, topic) === null;
  }

  coversStream(action: TopicAction, filters: readonly string[]): boolean {
    return this.#parts.specific.coversStream(action, filters);
  }

  rulingOn(action: NamedAction, name: string): Ruling {
    return this.#parts.base.rulingOn(action, name);
  }

  decide(action: TopicAction, topic: string, qos: Qos, isRetained: boolean): Decision {
    const decision = this.#parts.base.decide(action, topic, qos, isRetained);
    const obstacle = decision.verdict === 'deny' ? null : this.#obstacleTo(action, topic, qos, isRetained);
    if (obstacle === null) return decision;
    return hasWildcard(topic)
      ? { verdict: 'partly', rules: [obstacle.rule, ...decision.rules] }
      : { verdict: 'deny', rules: [obstacle.rule] };
  }

  explain(action: TopicAction | 'receive', topic: string, qos: Qos, isRetained: boolean): string {
    const { base } = this.#parts;
    const isDenied = action === 'receive' ? !base.mayReceive(topic) : base.decide(action, topic, qos, isRetained).verdict === 'deny';
    const obstacle = isDenied ? null : this.#obstacleTo(action, topic, qos, isRetained);
    if (obstacle === null) return base.explain(action, topic, qos, isRetained);
    const { stream, rule } = obstacle;
    const needed = action === 'publish' ? 'write-stream' : 'read-stream';
    const why = obstacle.isDenied
      ? `rule "${rule}" denies ${needed}`
      : `rule "${rule}" protects it, and no rule allows this client ${needed} or names the topic`;
    return `${hasWildcard(topic) ? `${topic} includes topics of` : `${topic} belongs to`} the stream ${stream.name}: ${why}`;
  }

  #obstacleTo(action: TopicAction | 'receive', topic: string, qos: Qos, isRetained: boolean): Obstacle | null {
    if (action === 'publish') return this.#publishObstacle(topic, qos, isRetained);
    if (!hasWildcard(topic)) return this.#receiveObstacle(topic);
    for (const stream of this.#parts.streams.ofTenant(this.#parts.tenant)) {
      const obstacle = this.#filterObstacle(stream, topic);
      if (obstacle !== null) return obstacle;
    }
    return null;
  }

  #publishObstacle(topic: string, qos: Qos, isRetained: boolean): Obstacle | null {
    const { streams, tenant, specific } = this.#parts;
    const stream = streams.ofTopic(tenant, topic).at(0);
    const obstacle = stream === undefined ? null : this.#obstacleOf(stream, 'write-stream');
    return obstacle?.isDenied === false && specific.mayPublish(topic, qos, isRetained) ? null : obstacle;
  }

  #receiveObstacle(topic: string): Obstacle | null {
    for (const stream of this.#parts.streams.ofTopic(this.#parts.tenant, topic)) {
      const obstacle = this.#readObstacle(stream, topic);
      if (obstacle !== null) return obstacle;
    }
    return null;
  }

  #readObstacle(stream: IndexedStream, topic: string): Obstacle | null {
    const obstacle = this.#obstacleOf(stream, 'read-stream');
    return obstacle?.isDenied === false && this.#parts.specific.mayReceive(topic) ? null : obstacle;
  }

  /** Whether the filter matches topics of the stream that are withheld. */
  #filterObstacle(stream: IndexedStream, filter: string): Obstacle | null {
    const { streams, specific } = this.#parts;
    const obstacle = this.#obstacleOf(stream, 'read-stream');
    if (obstacle === null) return null;
    const pattern = parsePattern(filter);
    const matched = streams.filtersOf(stream).filter((held) => overlap(pattern, parsePattern(held)));
    if (matched.length === 0) return null;
    if (obstacle.isDenied) return obstacle;
    return specific.coversStream('subscribe', [filter]) || specific.coversStream('subscribe', matched) ? null : obstacle;
  }

  #obstacleOf(stream: IndexedStream, action: StreamAction): Obstacle | null {
    const { verdict, rule } = this.#parts.base.rulingOn(action, stream.name);
    if (verdict === 'allow') return null;
    if (verdict === 'deny') return { stream, rule, isDenied: true };
    const naming = this.#parts.ruleNaming(stream.name, stream.origin === 'system');
    return naming === null ? null : { stream, rule: naming, isDenied: false };
  }
}

function hasWildcard(filter: string): boolean {
  return filter.includes('+') || filter.includes('#');
}
