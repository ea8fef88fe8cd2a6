import { isLoopback } from './contradictions.js';
import { isTlsKind } from './listeners.js';
import type { Settings } from './schema.js';
import { faultsOfSharedTls, type SharedTlsSettings } from './tls-schema.js';

/*
  The table [tls] replaces the defaults of the listeners. It is resolved when the settings are read, so the rest of the broker, a reload
  and `status` see ordinary settings of each listener. Two rules hold:

    1. A value that is given for a listener wins, in whichever layer it stands.
    2. Only a listener that refuses plain text gets `tls.host`.

  [grpc.tls] takes no part: its certificates prove that a node belongs to the cluster.
*/

type SharedKey = keyof SharedTlsSettings;

/** A setting that follows from [tls]. */
export interface InheritedSetting {
  /** Such as `kafka.tls.cert` or `mqtt.listeners.0.cert`. */
  readonly path: string;
  readonly value: unknown;
  /** The setting in [tls] that causes it. */
  readonly from: string;
}

/** @param isGiven says whether a file, a variable or an argument sets a path. */
export function inheritedFromTls(settings: Settings, isGiven: (path: string) => boolean): InheritedSetting[] {
  const { tls, mqtt, kafka, amqp, rocketmq, http, node } = settings;
  // A mistake in [tls] is reported once, and not again for each listener.
  if (tls.cert === '' || faultsOfSharedTls(tls).length > 0) return [];
  const inherited: InheritedSetting[] = [];
  const imply = (path: string, value: unknown, from = 'tls.cert'): void => {
    if (isGiven(from) && !isGiven(path)) inherited.push({ path, value, from });
  };
  const copy = (table: string, ...keys: readonly SharedKey[]): void => {
    for (const key of keys) imply(`${table}.${key}`, tls[key], `tls.${key}`);
  };
  const copyServerKeys = (table: string): void => {
    if (!isGiven(`${table}.cert`) && !isGiven(`${table}.key`)) copy(table, 'cert', 'key', 'sni');
    copy(table, 'version_min', 'version_max', 'ciphers');
  };
  const copyAllKeys = (table: string, { verify }: Pick<SharedTlsSettings, 'verify'>): void => {
    copyServerKeys(table);
    if ((isGiven(`${table}.verify`) ? verify : tls.verify) !== 'none') copy(table, 'verify', 'ca', 'crl', 'identity_from', 'tenant_from');
  };

  const tlsListeners = [
    ...Object.entries({ 'mqtt.tls': mqtt.tls, 'mqtt.wss': mqtt.wss, 'kafka.tls': kafka.tls, 'amqp.tls': amqp.tls }),
    ...mqtt.listeners.flatMap((listener, index) => (isTlsKind(listener.kind) ? [[`mqtt.listeners.${index}`, listener] as const] : [])),
  ];
  for (const [table, listener] of tlsListeners) {
    if (!listener.enabled && isGiven(`${table}.enabled`)) continue;
    if (!listener.enabled) imply(`${table}.enabled`, true);
    copyAllKeys(table, listener);
    copy(table, 'host');
  }
  for (const name of ['name_server', 'broker', 'grpc'] as const) {
    const table = `rocketmq.${name}`;
    const mode = isGiven(`${table}.tls_mode`) ? rocketmq[name].tls_mode : 'enforcing';
    if (rocketmq[name].enabled === false || mode === 'disabled') continue;
    imply(`${table}.tls_mode`, mode);
    copyAllKeys(table, rocketmq[name]);
    if (mode === 'enforcing') copy(table, 'host');
  }
  for (const [table, port] of Object.entries({ http, 'amqp.management': amqp.management })) {
    if (port.enabled === false || (!port.tls.enabled && isGiven(`${table}.tls.enabled`))) continue;
    imply(`${table}.tls.enabled`, true);
    copyServerKeys(`${table}.tls`);
    copy(table, 'host');
  }
  // The public name would send local Kafka clients to an address on which the plain listener does not listen.
  if (node.advertised_host !== '' && !isLoopback(tls.host) && isLoopback(kafka.tcp.host) && kafka.tcp.advertised_port === 0)
    imply('kafka.tcp.advertised_host', kafka.tcp.host, 'tls.host');
  return inherited;
}
