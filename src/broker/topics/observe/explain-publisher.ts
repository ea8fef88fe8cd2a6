import { DROP_REASONS } from '../../../telemetry/metrics/drops.js';
import type { Session } from '../clients/session.js';
import type { TopicConnection } from '../clients/topic-connection.js';
import type { ShardContext } from '../context.js';
import { topicToAsk } from '../delayed/delayed-topic.js';
import { SHED } from '../flow/overload.js';
import type { Route } from '../ports.js';
import { isSetApart } from '../publish/set-apart.js';
import { expectedRightsOf } from '../sessions/rights.js';

/** Why the broker does not read what a client sends just now. */
export type PublisherPause = 'receivers' | 'disk' | 'shard' | 'rate' | 'answers';

export interface RefusedPublishes {
  readonly topic: string;
  readonly count: number;
  readonly lastAtMs: number;
  /** What happened, and settings that change it. */
  readonly sentence: string;
  readonly settings: readonly string[];
}

/** What a client can publish to a topic. */
export interface ExplainedPublisher {
  /** With QoS 1, and which rule decides, in words. */
  readonly mayPublish: boolean;
  readonly rule: string;
  /** Ways that the rules forbid though they allow that one: `QoS 2`, `RETAIN`. */
  readonly forbidden: readonly string[];
  /** The latest first, also to other topics. */
  readonly refused: readonly RefusedPublishes[];
  readonly pauses: readonly PublisherPause[];
  /** The receiver that it waits for; null: none. */
  readonly waitsFor: string | null;
  /** Only the broker writes the topic. */
  readonly isReserved: boolean;
  readonly isStorageFull: boolean;
  readonly dropsQos0: boolean;
  /** Nobody on any shard is subscribed. */
  readonly isUnheard: boolean;
}

export function explainPublisher(context: ShardContext, session: Session, route: Route<Session>): ExplainedPublisher {
  const topic = topicToAsk(route.topic);
  const rights = expectedRightsOf(context, session);
  const ways = [
    ['QoS 0', 0, false],
    ['QoS 2', 2, false],
    ['RETAIN', 1, true],
  ] as const;
  const mayPublish = rights.mayPublish(topic, 1, false);
  const { connection } = session;
  return {
    mayPublish,
    rule: rights.explain('publish', topic, 1, false),
    forbidden: mayPublish ? ways.filter(([, qos, retain]) => !rights.mayPublish(topic, qos, retain)).map(([way]) => way) : [],
    refused: (session.refusals?.publishes.list() ?? []).map(({ name, why, count, lastAtMs }) => {
      const { sentence, settings } = DROP_REASONS[why];
      return { topic: name, count, lastAtMs, sentence, settings };
    }),
    pauses: connection === null ? [] : pausesOf(connection),
    waitsFor: connection?.heldBy?.clientId ?? null,
    isReserved: topic === route.topic && isSetApart(topic),
    isStorageFull: context.tenantOf(session.tenant).isStorageFull,
    dropsQos0: context.flow.overload.level >= SHED.qos0,
    isUnheard: route.isUnheard,
  };
}

function pausesOf({
  heldBy,
  isHeldByLag,
  isHeldByJournal,
  isHeldByLink,
  isHeldByMeter,
  isHeldByAnswers,
}: TopicConnection): PublisherPause[] {
  const pauses: readonly (readonly [PublisherPause, boolean])[] = [
    ['receivers', heldBy !== null || isHeldByLag],
    ['disk', isHeldByJournal],
    ['shard', isHeldByLink],
    ['rate', isHeldByMeter],
    ['answers', isHeldByAnswers],
  ];
  return pauses.flatMap(([pause, isOn]) => (isOn ? [pause] : []));
}
