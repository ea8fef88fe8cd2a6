import { descriptorLimit } from '../../../base/kernel-limits.js';
import type { Logger } from '../../../base/logger.js';
import type { Settings } from '../../../settings/schema.js';

/**
 * Clients may take all descriptors of the process but `runtime.descriptors_reserved`: with none left a thread that starts cannot read its
 * modules, and one that fails to never gets them, as Node remembers what it could not load.
 * @returns the settings, with as many connections as fit. Where the limit is not known they stay as they are.
 */
export function withConnectionsThatFit(settings: Settings, log: Logger, descriptors: number | null = descriptorLimit()): Settings {
  const wanted = settings.mqtt.connections_max;
  const fit = descriptors === null ? wanted : Math.max(1, descriptors - settings.runtime.descriptors_reserved);
  if (wanted <= fit) return settings;
  log.info('process.few-descriptors', 'mqtt.connections_max was lowered to fit the limit of open files', {
    connectionsMax: fit,
    descriptors,
    reserved: settings.runtime.descriptors_reserved,
  });
  return { ...settings, mqtt: { ...settings.mqtt, connections_max: fit } };
}
