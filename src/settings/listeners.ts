import { PROTOCOL_NAMES, type ProtocolName } from '../base/protocols.js';
import type { AmqpManagementSettings, AmqpSection } from './amqp-schema.js';
import type { HttpSettings } from './http-schema.js';
import type { AdvertisedSettings, KafkaSettings } from './kafka-schema.js';
import type {
  FurtherListenerSettings,
  ListenerKind,
  ListenersSettings,
  TlsListenerSettings,
  WebListenerSettings,
} from './listener-schema.js';
import type { RocketMqSection } from './rocketmq-schema.js';

/* The listeners that settings come to. Apart from the schema, which threads that only run them need not load. */

/** Those that are there without a word. */
export const DEFAULT_NAMES: readonly string[] = [
  'mqtt.tcp',
  'mqtt.tls',
  'mqtt.ws',
  'mqtt.wss',
  'kafka.tcp',
  'kafka.tls',
  'amqp.tcp',
  'amqp.tls',
  'amqp.management',
  'rocketmq.name_server',
  'rocketmq.broker',
  'rocketmq.grpc',
];

const NO_WEB: WebListenerSettings = { path: '/mqtt', engine: 'auto', origins: [], behind_proxy: false, compression: false };
const NO_TLS: TlsListenerSettings = {
  cert: '',
  key: '',
  chain: '',
  ca: '',
  crl: '',
  crl_scope: 'chain',
  verify: 'none',
  identity_from: 'cn',
  ignore_user_name: false,
  tenant_from: 'none',
  version_min: '1.2',
  version_max: '1.3',
  ciphers: '',
  sni: [],
  psk_file: '',
  psk_required: false,
  record_bytes_max: 16_384,
  handshakes_max: 1,
  handshake_timeout: 0,
};

const VIP_PORT_DISTANCE = 2;

const NOT_ADVERTISED: AdvertisedSettings = { advertised_host: '', advertised_port: 0 };

/** Settings that say where clients come in. */
export interface ListenedSettings {
  /** Absent: the node has every role. */
  readonly roles?: readonly string[];
  readonly node?: { readonly advertised_host: string };
  readonly mqtt: ListenersSettings;
  readonly kafka: KafkaSettings;
  readonly amqp: AmqpSection;
  readonly rocketmq: RocketMqSection;
  readonly http?: OtherPort;
  readonly grpc?: OtherPort;
  readonly cluster?: OtherPort;
}

interface OtherPort {
  readonly enabled?: boolean | 'auto';
  readonly port: number | 'auto';
}

/** A listener that is there. */
export interface ListenerDefinition extends FurtherListenerSettings, AdvertisedSettings {
  readonly protocol: ProtocolName;
  /** Where somebody else has its port, the node does without. */
  readonly isOptional: boolean;
  /** A TLS listener that also serves clients without TLS. */
  readonly takesPlainText?: boolean;
  /** Set for a second port of the named listener. It is open only while that listener is, and its clients count as that listener's. */
  readonly secondPortOf?: string;
  /** Small number, the same on every thread; from 1. */
  readonly tag: number;
}

/** The values of the parts that a listener's kind does not have. */
const UNUSED = { ...NO_WEB, ...NO_TLS, ...NOT_ADVERTISED, socket: '', socket_mode: '660', isOptional: false };

/** The listeners of each protocol, including disabled ones. */
const LISTENERS: Readonly<Record<ProtocolName, (settings: ListenedSettings) => readonly Omit<ListenerDefinition, 'protocol' | 'tag'>[]>> = {
  mqtt: ({ mqtt: { tcp, tls, ws, wss, listeners } }) => [
    { ...UNUSED, ...tcp, name: 'mqtt.tcp', kind: 'tcp' },
    { ...UNUSED, ...ws, name: 'mqtt.ws', kind: 'ws' },
    { ...UNUSED, ...tls, name: 'mqtt.tls', kind: 'tls' },
    { ...UNUSED, ...wss, name: 'mqtt.wss', kind: 'wss' },
    ...listeners.map((listener) => ({ ...UNUSED, ...listener })),
  ],
  kafka: ({ kafka: { tcp, tls } }) => [
    { ...UNUSED, ...tcp, name: 'kafka.tcp', kind: 'tcp', enabled: tcp.enabled !== false, isOptional: tcp.enabled === 'auto' },
    { ...UNUSED, ...tls, name: 'kafka.tls', kind: 'tls' },
  ],
  // The management API is HTTP, and the main thread serves it.
  amqp: ({ amqp: { tcp, tls } }) => [
    { ...UNUSED, ...tcp, name: 'amqp.tcp', kind: 'tcp', enabled: tcp.enabled !== false, isOptional: tcp.enabled === 'auto' },
    { ...UNUSED, ...tls, name: 'amqp.tls', kind: 'tls' },
  ],
  rocketmq: ({ rocketmq }) => {
    const [nameServer, broker, grpc] = (['name_server', 'broker', 'grpc'] as const).map((name) => {
      const { enabled, tls_mode, ...listener } = rocketmq[name];
      return {
        ...UNUSED,
        ...listener,
        name: `rocketmq.${name}`,
        kind: tls_mode === 'disabled' ? 'tcp' : 'tls',
        takesPlainText: tls_mode === 'permissive',
        enabled: enabled !== false,
        isOptional: enabled === 'auto',
      } as const;
    });
    // Clients compute this port themselves. It is bound last, so that it never takes the port of another listener.
    const vip = {
      ...broker,
      name: 'rocketmq.broker.vip',
      secondPortOf: broker.name,
      port: broker.port - VIP_PORT_DISTANCE,
      enabled: broker.enabled && rocketmq.broker.vip_channel && broker.port > VIP_PORT_DISTANCE,
      isOptional: true,
    };
    return [nameServer, broker, grpc, vip];
  },
};

/** The listeners that have settings of their own, in the order of their tags. A node without the role `broker` has none. */
export function listenersOf(settings: ListenedSettings): ListenerDefinition[] {
  return listenersWithSecondPorts(settings).filter(({ secondPortOf }) => secondPortOf === undefined);
}

export function listenersWithSecondPorts(settings: ListenedSettings): ListenerDefinition[] {
  if (settings.roles?.includes('broker') === false) return [];
  // These are bound after the listeners, so an optional listener would not find them taken.
  const laterPorts = [settings.http, settings.grpc, settings.cluster, settings.amqp.management].map((other?: OtherPort) =>
    other?.enabled === false ? 0 : other?.port,
  );
  const nodeHost = settings.node?.advertised_host ?? '';
  return PROTOCOL_NAMES.flatMap((protocol) => LISTENERS[protocol](settings).map((listener) => ({ ...listener, protocol })))
    .map((listener, index) => ({ ...listener, advertised_host: listener.advertised_host || nodeHost, tag: index + 1 }))
    .filter(({ enabled, isOptional, port }) => enabled && !(isOptional && port !== 0 && laterPorts.includes(port)));
}

/** Of the HTTP port among files of certificates: it is no listener of clients. */
export const HTTP_TAG = 0;

/** The same for the port of RabbitMQ's management API. */
export const MANAGEMENT_TAG = -1;

/** Returns null if the node does not serve the management API. */
export function managementOf({ amqp: { management }, roles }: ListenedSettings): AmqpManagementSettings | null {
  return management.enabled !== false && roles?.includes('broker') !== false ? management : null;
}

export function managementTlsOf(settings: ListenedSettings): ListenerDefinition[] {
  const management = managementOf(settings);
  const definitions = management === null ? [] : httpTlsOf({ ...management, enabled: true });
  return definitions.map((definition) => ({ ...definition, name: 'amqp.management.tls', protocol: 'amqp', tag: MANAGEMENT_TAG }));
}

/** What the HTTP port has in common with TLS listeners; none without TLS. */
export function httpTlsOf({ enabled, host, port, tls }: Pick<HttpSettings, 'enabled' | 'host' | 'port' | 'tls'>): ListenerDefinition[] {
  if (!enabled || !tls.enabled) return [];
  return [
    {
      ...{ ...NO_WEB, ...NO_TLS, ...NOT_ADVERTISED, ...tls, host, port, socket: '', socket_mode: '660', tenant: '' },
      ...{ connections_max: 0, connections_per_second_max: 0, proxy_protocol: 'off', proxy_trusted: [] },
      ...{ name: 'http.tls', kind: 'tls', protocol: 'mqtt', isOptional: false, tag: HTTP_TAG },
    },
  ];
}

/** Of all, also of those that are disabled. */
export function listenerNamesOf({ mqtt }: ListenedSettings): string[] {
  return [...DEFAULT_NAMES, ...mqtt.listeners.map(({ name }) => name)];
}

export function isTlsKind(kind: ListenerKind): boolean {
  return kind === 'tls' || kind === 'wss';
}

/** `mqtt.tls.port` for a default listener, `mqtt.listeners` for another: where its settings are. */
export function pathOfListener({ name }: FurtherListenerSettings, key: string): string {
  return DEFAULT_NAMES.includes(name) ? `${name}.${key}` : 'mqtt.listeners';
}

/** The table that has a listener's settings, such as `mqtt.tls` or `mqtt.listeners.2`. */
export function tableOfListener({ listeners }: ListenersSettings, { name }: FurtherListenerSettings): string {
  const index = listeners.findIndex((listener) => listener.name === name);
  return index === -1 ? name : `mqtt.listeners.${index}`;
}
