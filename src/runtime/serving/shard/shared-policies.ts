import { plainFilter } from '../../../base/tenant-names.js';
import type { SharedPolicies } from '../../../broker/topics/shared/ports.js';
import { activeLimitsOf } from '../../../settings/queue-limits.js';
import type { MqttSettings } from '../../../settings/schema.js';

/**
 * What the settings say of each shared subscription, whatever its tenant: the first entry of the list that fits, else the default of all.
 * @param settings those in force.
 */
export function sharedPolicies(settings: () => MqttSettings): SharedPolicies {
  return (group, filter) => {
    const { shared_groups, shared_subscription_strategy, queue_messages_max, queue_bytes_max } = settings();
    const { activeMessagesMax, activeBytesMax } = activeLimitsOf(settings());
    const plain = plainFilter(filter);
    const found = shared_groups.find((entry) => entry.group === group && (entry.filter === '' || entry.filter === plain));
    const isOwn = found !== undefined && found.strategy !== 'default';
    return {
      strategy: isOwn ? found.strategy : shared_subscription_strategy,
      isDurable: found?.durable ?? false,
      keepMs: found?.keep ?? 0,
      messagesMax: found?.queue_messages_max || queue_messages_max,
      bytesMax: found?.queue_bytes_max || queue_bytes_max,
      activeMessagesMax: found?.queue_messages_max || activeMessagesMax,
      activeBytesMax: found?.queue_bytes_max || activeBytesMax,
    };
  };
}
