import type { Settings } from './schema.js';

/* Settings that have no effect because another one is missing, and do no harm. unused-certificates.ts refuses those that would. */

type Doubt = readonly [path: string, what: string];

/** @param isGiven says whether a path is set. A switch that is written out as off is taken to be meant. */
export function unusedSettingsIn(settings: Settings, isGiven: (path: string) => boolean): Doubt[] {
  return [...unusedTables(settings, isGiven), ...unusedSources(settings)];
}

function unusedTables({ kafka, amqp, http, mqtt }: Settings, isGiven: (path: string) => boolean): Doubt[] {
  const offByDefault = {
    'kafka.tls': kafka.tls,
    'amqp.tls': amqp.tls,
    'http.tls': http.tls,
    'amqp.management.tls': amqp.management.tls,
    'mqtt.flapping': mqtt.flapping,
  };
  return Object.entries(offByDefault).flatMap(([name, table]): Doubt[] => {
    if (table.enabled || isGiven(`${name}.enabled`)) return [];
    // Deployments often give every listener a host and a port, whether it is used or not. Certificates are refused.
    const key = Object.keys(table).find((one) => !/(host|port)$|^(cert|key|sni|ca|psk_file)$/.test(one) && isGiven(`${name}.${one}`));
    return key === undefined ? [] : [[`${name}.${key}`, `has no effect, because ${name} is off: set ${name}.enabled = true`]];
  });
}

function unusedSources({ auth }: Settings): Doubt[] {
  const named = new Set([auth.chain, ...auth.listeners.map(({ chain }) => chain)].flat());
  return auth.sources.flatMap(({ name }, index): Doubt[] =>
    named.has(name) ? [] : [[`auth.sources.${index}`, `has no effect, because no chain names it: add "${name}" to auth.chain`]],
  );
}
