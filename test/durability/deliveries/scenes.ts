import type { Random } from '../../../src/base/random.js';
import { amqpQueue } from './amqp-scene.js';
import { movingTopic, telemetryBesideCommands, unrelatedRecords, wideTopic } from './fleet-scenes.js';
import { kafkaConsumer, rocketMqConsumer } from './log-scenes.js';
import { cappedQueue, endingSession, sleeper } from './offline-scenes.js';
import { boundQueue, retainedValues, sinkBesideSubscriber } from './reader-scenes.js';
import { lastWorkersDie, qos2Workers, slowReader, workers } from './reading-scenes.js';
import type { Scene } from './round.js';
import { changedRules, delayedWills, tenantMadeAgain } from './tenant-scenes.js';

/** This scene is not drawn by `drawScenes`, so that the seeds that have found faults keep their other scenes. */
export const QOS_2_SCENE = 'qos2-workers';

/** The bursts of these scenes exceed the queue limit, so it must not apply to active readers. */
export const BURST_SCENES: Readonly<Record<string, Scene>> = {
  'clean-reader': (part) => slowReader(part, 'clean', 'MQTT'),
  'persistent-reader': (part) => slowReader(part, 'persistent', 'MQTT'),
  'reconnecting-reader': (part) => slowReader(part, 'reconnecting', 'MQTT'),
  'reader-of-records': (part) => slowReader(part, part.pick(['clean', 'clean', 'persistent', 'reconnecting']), 'Kafka'),
  'clean-workers': (part) => workers(part, 'clean', false),
  'durable-workers': (part) => workers(part, 'persistent', false),
  'clean-worker-dies': (part) => workers(part, 'clean', true),
  'durable-worker-dies': (part) => workers(part, 'persistent', true),
  [QOS_2_SCENE]: qos2Workers,
};

/** An operator or another client changes streams, sinks, bindings, rules or tenants in these scenes. They are drawn by themselves. */
export const OPERATED_SCENES: Readonly<Record<string, Scene>> = {
  'wide-topic': wideTopic,
  'unrelated-records': unrelatedRecords,
  'telemetry-beside-commands': telemetryBesideCommands,
  'moving-topic': movingTopic,
  sink: sinkBesideSubscriber,
  'bound-queue': boundQueue,
  'retained-values': retainedValues,
  'delayed-wills': delayedWills,
  'changed-rules': changedRules,
  'tenant-made-again': tenantMadeAgain,
};

/** Each scene has one publisher and one receiver, and states which of its messages may be lost for which reasons. */
export const SCENES: Readonly<Record<string, Scene>> = {
  sleeper: (part) => sleeper(part, 'fleet', false),
  'shared-sleeper': (part) => sleeper(part, 'fleet', true),
  'aged-sleeper': (part) => sleeper(part, 'brief', false),
  'aged-shared-sleeper': (part) => sleeper(part, 'brief', true),
  'capped-queue': cappedQueue,
  'expiring-session': (part) => endingSession(part, 'expires'),
  'replaced-session': (part) => endingSession(part, 'is replaced'),
  ...BURST_SCENES,
  'last-workers-die': lastWorkersDie,
  'kafka-consumer': kafkaConsumer,
  'rocketmq-consumer': rocketMqConsumer,
  'amqp-queue': (part) => amqpQueue(part, 'no limit'),
  'short-amqp-queue': (part) => amqpQueue(part, 'a maximum length'),
  'expiring-amqp-queue': (part) => amqpQueue(part, 'a time to live'),
  ...OPERATED_SCENES,
};

/** Draws the names of different scenes. With few of them, the surplus of one scene's count seldom hides the shortfall of another's. */
export function drawScenes(random: Random, count: number, areOperated: boolean): string[] {
  const names = Object.keys(SCENES).filter((name) => name !== QOS_2_SCENE && name in OPERATED_SCENES === areOperated);
  return Array.from({ length: count }, () => names.splice(random.below(names.length), 1)[0]);
}
