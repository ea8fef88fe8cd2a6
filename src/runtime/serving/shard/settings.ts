import type { SlowSettings } from '../../../broker/topics/observe/slow-subscriptions.js';
import type { BrokerLimits } from '../../../broker/topics/shard-broker-options.js';
import type { MqttLimits } from '../../../protocols/mqtt/limits.js';
import type { MqttRules } from '../../../protocols/mqtt/rules.js';
import { activeLimitsOf } from '../../../settings/queue-limits.js';
import type { Settings } from '../../../settings/schema.js';
import { journalLimits } from './journal-parts.js';
import { journalBudgets, shardBudgets } from './memory-budgets.js';
import { nodeQuotas, overloadLimits } from './node-quotas.js';
import type { ShardHandOver } from './orders.js';
import type { ShardParts } from './parts.js';

/*
  What the settings mean for the parts of a shard, at its start and when they change. A part that copies a number instead of reading it from the object
  that it was given has to be told here.
*/

const MS_PER_SECOND = 1000;

/**
 * Within a turn of the shard: other settings are in force, and stand in the hand-over already. Bridges and listeners hear of them by themselves.
 * @param before those that were in force.
 */
export function takeSettings(parts: ShardParts, handOver: ShardHandOver, before: Settings): void {
  const { settings } = handOver;
  const { engine, engines, broker, journal, delayed, accessEvents, auth } = parts;
  const isEntrySame = isSame(before.auth, settings.auth) && isSame(before.security, settings.security);
  if (!isEntrySame) auth.takeSettings(settings);
  const rules = mqttRules(handOver);
  engine.takeRules(rules);
  if (!isEntrySame) engine.onLoginRulesChanged();
  engines.mqtt.takeRules(rules);
  broker.takeRules(brokerLimits(settings));
  journal.takeLimits(journalLimits(settings));
  delayed.messagesMax = settings.mqtt.delayed_messages_max;
  accessEvents.countsConnects = settings.mqtt.flapping.enabled;
  setBudgets(parts, handOver);
}

/** Gives the shard its share of the memory for buffers. */
export function setBudgets({ transport, engine, cells }: ShardParts, { settings, shard, peers }: ShardHandOver): void {
  const { inputBytes, outputBytes, backlogBytes } = shardBudgets(settings, peers.length);
  engine.context.flow.overload.backlogs.bytesMax = backlogBytes;
  transport.setBudgets({
    inputBytes,
    outputBytes,
    awaitsLogin: (id) => {
      const { context } = engine;
      const connection = context.connections[id] ?? null;
      if (connection === null || connection.phase === 'connected') return false;
      return !context.access.authenticator.takesAnonymous(context.access.originOf(id));
    },
    oversizeLock: {
      tryLock: () => cells.tryLockOversize(shard),
      unlock: () => cells.unlockOversize(shard),
    },
  });
}

export function mqttRules(handOver: ShardHandOver): MqttRules {
  const { settings, peers } = handOver;
  return {
    limits: mqttLimits(settings, peers.length),
    slow: slowSettings(settings),
    clientEvents: settings.mqtt.client_events ? { node: settings.node.id } : null,
    quotas: nodeQuotas(handOver),
    overload: overloadLimits(settings),
  };
}

function isSame(left: object, right: object): boolean {
  return JSON.stringify(left) === JSON.stringify(right);
}

/** Limits of the node. */
export function brokerLimits({ mqtt }: Settings): BrokerLimits {
  return {
    subscriptionsMax: mqtt.subscriptions_max,
    retained: {
      messagesMax: mqtt.retained_messages_max,
      bytesMax: mqtt.retained_bytes_max,
      payloadBytesMax: mqtt.retained_payload_bytes_max,
      expiryMs: mqtt.retained_expiry,
    },
  };
}

function slowSettings({ mqtt: { slow_subscriptions: slow } }: Settings): SlowSettings | null {
  if (!slow.enabled) return null;
  const { threshold: thresholdMs, span, stays: staysMs } = slow;
  // All slow subscribers may be on one shard.
  return { thresholdMs, span, staysMs, entriesMax: slow.entries_max };
}

/** Limits of the node, or of one shard where only that can be counted: all connections may end up on one. */
function mqttLimits(settings: Settings, shards: number): MqttLimits {
  const { mqtt, journal } = settings;
  return {
    connectionsMax: mqtt.connections_max,
    connectTimeoutMs: mqtt.connect_timeout,
    offer: {
      qosMax: mqtt.qos_max,
      isRetainAvailable: mqtt.retain_available,
      responseInformation: mqtt.response_information,
      denialCode: mqtt.reveal_denials ? 0x87 : 0x80,
      grantsDeniedSubscriptions: mqtt.denied_subscriptions === 'grant',
      redirect: mqtt.redirect,
      redirectWhen: mqtt.redirect_when,
    },
    packetBytesMax: mqtt.packet_bytes_max,
    topicAliasMax: mqtt.topic_alias_max,
    receiveMax: mqtt.receive_max,
    keepAliveMaxSeconds: Math.ceil(mqtt.keep_alive_max / MS_PER_SECOND),
    sessionExpiryMaxSeconds: Math.ceil(mqtt.session_expiry_max / MS_PER_SECOND),
    clientIdBytesMax: mqtt.client_id_bytes_max,
    inflightMax: mqtt.inflight_max,
    queueMessagesMax: mqtt.queue_messages_max,
    queueBytesMax: mqtt.queue_bytes_max,
    queueDropsOldest: mqtt.queue_overflow === 'drop-oldest',
    ...activeLimitsOf(mqtt),
    keptBytesMax: mqtt.kept_bytes_max,
    keptTenantBytesMax: mqtt.kept_tenant_bytes_max,
    sleepAfterMs: mqtt.sleep_after,
    filterShapesFrom: mqtt.filter_shapes_from,
    filterIndexesMax: mqtt.filter_indexes_max,
    topicLevelsMax: mqtt.topic_levels_max,
    retainsMessages: mqtt.retain_available,
    allowsExclusive: mqtt.exclusive_subscriptions,
    replaysMax: mqtt.replays_max,
    lastValuesBytesMax: mqtt.last_values_bytes,
    latestBytesMax: mqtt.latest_bytes,
    delayedMaxMs: mqtt.delayed_max,
    // A producer with an open transaction must not be forgotten, or its earlier epochs could write again.
    producerIdleMsMax: Math.max(settings.kafka.producer_id_expiration, settings.kafka.transaction_timeout_max),
    offsetsRetentionMs: settings.kafka.offsets_retention,
    outputHighMarkBytes: mqtt.output_high_mark,
    outputLowMarkBytes: mqtt.output_low_mark,
    outputBytesMax: mqtt.output_bytes_max,
    reportsUnretained: mqtt.retained_report_excess,
    retainedCollectRate: mqtt.retained_collect_rate,
    journalPendingBytesMax: journalBudgets(settings, shards).pendingBytes,
    acknowledgesBeforeFlush: journal.unsafe_ack_before_flush,
  };
}
