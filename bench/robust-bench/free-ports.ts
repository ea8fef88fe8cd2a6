import { DEFAULT_NAMES } from '../../src/settings/listeners.js';

/** The tables of the settings that have `enabled` and `port`. The port between nodes needs no setting: it gives way if it is taken. */
export const LISTENER_NAMES: readonly string[] = [...DEFAULT_NAMES, 'grpc', 'http'];

/** Settings (`--set`) for a broker that runs beside others: every listener gets a free port. */
export const FREE_PORTS: readonly string[] = LISTENER_NAMES.map((name) => `${name}.port=0`);

/** Like `FREE_PORTS`, and disables the listeners that are not named. A later `enabled=true` opens one on a free port. */
export function onlyListeners(...kept: readonly string[]): string[] {
  const unknown = kept.find((name) => !LISTENER_NAMES.includes(name));
  if (unknown !== undefined) throw new Error(`there is no listener ${unknown}`);
  return [...FREE_PORTS, ...LISTENER_NAMES.filter((name) => !kept.includes(name)).map((name) => `${name}.enabled=false`)];
}

/** MQTT over TLS and WebSocket takes much of the time of a start, so most tests and benchmarks do without it. */
export const PLAIN_MQTT: readonly string[] = LISTENER_NAMES.filter((name) => name.startsWith('mqtt.') && name !== 'mqtt.tcp').map(
  (name) => `${name}.enabled=false`,
);
