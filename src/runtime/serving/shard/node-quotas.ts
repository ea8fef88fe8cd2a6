import type { OverloadLimits } from '../../../broker/topics/flow/overload.js';
import { METER, METERS_COUNT, type NodeQuotas, type Rates, type SharedLimits } from '../../../broker/topics/quotas/ports.js';
import { QuotaTable } from '../../../broker/topics/quotas/quota-table.js';
import type { RateSettings, SharedLimitSettings } from '../../../settings/limits-schema.js';
import type { Settings } from '../../../settings/schema.js';
import { residentBytes } from '../../core/threads/resident-memory.js';
import { memoryMaxBytes } from './memory-budgets.js';
import type { ShardHandOver } from './orders.js';

/** What a shard's clients are limited to. */
export function nodeQuotas({ quotas, shard, peers, hashSeed, settings }: ShardHandOver): NodeQuotas {
  const { limits } = settings.mqtt;
  return {
    rows: new QuotaTable(quotas, peers.length, shard, hashSeed),
    onExcess: limits.on_excess,
    client: ratesOf(limits.client, 0),
    address: sharedOf(limits.address),
    user: sharedOf(limits.user),
    node: sharedOf(limits.node),
  };
}

/** When a shard sheds. */
export function overloadLimits(settings: Settings): OverloadLimits {
  const { overload } = settings.mqtt;
  return {
    lagMaxMs: overload.enabled ? overload.lag_max : Number.POSITIVE_INFINITY,
    memoryMaxBytes: memoryMaxBytes(settings),
    memoryBytes: residentBytes,
  };
}

function sharedOf(settings: SharedLimitSettings): SharedLimits | null {
  const rates = ratesOf(settings, settings.connections_per_second);
  return settings.connections === 0 && rates.every((rate) => rate === 0) ? null : { connections: settings.connections, rates };
}

function ratesOf(settings: RateSettings, connectsPerSecond: number): Rates {
  const rates = new Array<number>(METERS_COUNT).fill(0);
  rates[METER.connects] = connectsPerSecond;
  rates[METER.handshakes] = connectsPerSecond;
  rates[METER.messagesIn] = settings.messages_per_second;
  rates[METER.bytesIn] = settings.bytes_per_second;
  rates[METER.messagesOut] = settings.messages_out_per_second;
  rates[METER.bytesOut] = settings.bytes_out_per_second;
  return rates;
}
