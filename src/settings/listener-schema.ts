import { isIP } from 'node:net';
import * as z from 'zod';
import { count, DAY, duration, FILE, file, SECOND, size } from './forms.js';
import { host } from './hosts.js';
import type { InferFields } from './infer.js';
import { DEFAULT_NAMES, isTlsKind, type ListenedSettings, type ListenerDefinition, listenersOf, pathOfListener } from './listeners.js';

/*
  Settings of the ports where clients come in. Four of MQTT are there by default, each in a table of its own, and [[mqtt.listeners]] adds
  more; those of Kafka are in kafka-schema.ts. Each kind has the parts that it needs:

    tcp   base                       ws    base, web
    tls   base, tls                  wss   base, web, tls
    unix  base with a path for host and port
*/

const U16_MAX = 65_535;
/** With the listeners of all protocols, no more than counters tell apart: telemetry/metrics/slots.ts. */
const LISTENERS_MAX = 59;
const SERVER_NAMES_MAX = 1000;
const HOST_NAME = /^(\*\.)?[A-Za-z0-9]([A-Za-z0-9.-]{0,251}[A-Za-z0-9])?$/;
/** A wildcard stands for subdomains, for the port, or for everything. */
const WEB_ORIGIN = /^(\*|null|[A-Za-z][A-Za-z0-9+.-]*:\/\/((\*\.)?[\w.-]+|\[[0-9A-Fa-f:]+\])(:(\d{1,5}|\*))?\/?)$/;

/** `10.0.0.0/8`, `::1`. */
function isNetwork(text: string): boolean {
  const [address, bits, ...rest] = text.split('/');
  const family = isIP(address);
  if (family === 0 || rest.length > 0) return false;
  return bits === undefined || (/^\d{1,3}$/.test(bits) && Number(bits) <= (family === 4 ? 32 : 128));
}

export function baseFields(what: string, port: number) {
  return {
    enabled: z.boolean().default(true).describe(`Open this listener${what}`),
    host: host('listen', 'Address to listen on'),
    port: count(port, 0, U16_MAX, 'Port to listen on; 0 picks a free one'),
    connections_max: count(0, 0, 10_000_000, 'Open connections of this listener; 0: only mqtt.connections_max applies'),
    connections_per_second_max: count(0, 0, 1_000_000, 'New connections per second on this listener; 0: no limit'),
    proxy_protocol: z
      .enum(['off', 'v1', 'v2', 'any'])
      .default('off')
      .describe('Version of the PROXY protocol header that a load balancer such as HAProxy sends first'),
    proxy_trusted: z
      .array(z.string().refine(isNetwork, 'must be an IP address, or a network such as 10.0.0.0/8'))
      .max(256)
      .default(['127.0.0.0/8', '::1'])
      .describe('Addresses and networks that may send a PROXY header or X-Forwarded-For; with proxy_protocol, others are refused'),
    tenant: z
      .string()
      .regex(/^$|^[A-Za-z0-9][A-Za-z0-9._-]{0,62}$/, 'must be the name of a tenant')
      .default('')
      .describe('Tenant of clients that do not name one'),
  };
}

const WEB_FIELDS = {
  path: z
    .string()
    .regex(/^\/[\x21-\x7e]*$/, 'must begin with / and have no spaces')
    .default('/mqtt')
    .describe('URL path of the WebSocket; / is served too'),
  origins: z
    .array(
      z.string().max(300).regex(WEB_ORIGIN, 'must be an origin without a path, such as https://app.example or https://*.example, or *'),
    )
    .max(256)
    .default([])
    .describe(
      'Origins of the web pages that may connect besides local pages; empty: all, but they must log in unless security.profile is open',
    ),
  behind_proxy: z.boolean().default(false).describe('Take the client address from X-Forwarded-For, if the peer is in proxy_trusted'),
  compression: z
    .boolean()
    .default(false)
    .describe('Compress the messages of clients that offer permessage-deflate; needs the native engine'),
  engine: z
    .enum(['auto', 'native', 'uws', 'ws'])
    .default('auto')
    .describe('WebSocket engine; auto: native with the native transport, else ws; uws: uWebSockets.js'),
};
export type WebListenerSettings = InferFields<typeof WEB_FIELDS>;

export const TLS_FIELDS = {
  cert: file('Server certificate and its chain (PEM file); by default tls.cert, else a generated development certificate'),
  key: file('Private key of the certificate (PEM file)'),
  chain: file('CA certificates that complete the chain of cert, if that file has only the server certificate (PEM file)'),
  ca: file('CA certificates that client certificates are verified with (PEM file)'),
  crl: file('Certificate revocation lists, one of each CA (PEM file)'),
  crl_scope: z
    .enum(['chain', 'leaf'])
    .default('chain')
    .describe("Certificates that crl applies to; chain: all, so each CA needs a list; leaf: only the client's own, as in Mosquitto"),
  verify: z.enum(['none', 'optional', 'required']).default('none').describe('Whether clients present a certificate'),
  identity_from: z
    .enum(['cn', 'san-dns', 'san-uri', 'san-email', 'subject', 'fingerprint'])
    .default('cn')
    .describe('Part of the client certificate that is the user name'),
  ignore_user_name: z
    .boolean()
    .default(false)
    .describe('Let the certificate or pre-shared key log a client in, even if the client sends another user name'),
  tenant_from: z
    .enum(['none', 'o', 'ou', 'client'])
    .default('none')
    .describe(
      'Tenant of a client with a certificate or pre-shared key; none: that of the listener, o or ou: that part of the certificate, ' +
        'client: any tenant that the client names',
    ),
  version_min: z.enum(['1.2', '1.3']).default('1.2').describe('Lowest TLS version'),
  version_max: z.enum(['1.2', '1.3']).default('1.3').describe('Highest TLS version'),
  ciphers: z.string().max(4096).default('').describe('Ciphers in OpenSSL notation or by IANA name; empty: those of Node.js without DHE'),
  sni: z
    .array(
      z.strictObject({
        host: z
          .string()
          .regex(HOST_NAME, 'must be a host name such as mqtt.example, or a wildcard such as *.example')
          .describe('Host name that the client asks for, such as mqtt.example or *.example'),
        cert: z.string().min(1).describe('Certificate and its chain for this name (PEM file)').meta(FILE),
        key: z.string().min(1).describe('Private key of this certificate (PEM file)').meta(FILE),
      }),
    )
    .max(SERVER_NAMES_MAX)
    .default([])
    .describe('Certificates by host name (SNI)'),
  psk_file: file('File of pre-shared keys, a line identity:hexadecimal-key for each client'),
  psk_required: z.boolean().default(false).describe('Refuse clients that use no pre-shared key'),
  record_bytes_max: size(16_384, 512, 16_384, 'Most data in one TLS record that the broker sends; lower it for chips with small buffers'),
  handshakes_max: count(
    128,
    1,
    65_536,
    'TLS handshakes per shard that use the processor at once; one that waits for its client does not count',
  ),
  handshake_timeout: duration(
    10 * SECOND,
    100,
    DAY,
    'Longest duration of a TLS handshake; up to four times as long while 128 or more run on the shard',
  ),
};
/** Files are PEM. */
export type TlsListenerSettings = InferFields<typeof TLS_FIELDS>;

/** Each key of [mqtt] that says something of listeners. */
export const LISTENER_SCHEMAS = {
  tcp: z.strictObject(baseFields(', MQTT over TCP', 1883)),
  tls: z.strictObject({ ...baseFields(', MQTT over TLS', 1884), ...TLS_FIELDS }),
  ws: z.strictObject({ ...baseFields(', MQTT over WebSocket', 8083), ...WEB_FIELDS }),
  wss: z.strictObject({ ...baseFields(', MQTT over WebSocket and TLS', 8084), ...WEB_FIELDS, ...TLS_FIELDS }),
  listeners: z
    .array(
      z.strictObject({
        name: z
          .string()
          .regex(/^[A-Za-z0-9][A-Za-z0-9._-]{0,62}$/, 'must be letters, digits, . _ - (at most 63)')
          .describe('Name of the listener; unique'),
        kind: z
          .enum(['tcp', 'tls', 'ws', 'wss', 'unix'])
          .describe('Transport of the listener: TCP, TLS, WebSocket, WebSocket over TLS, or a unix socket'),
        ...baseFields('', 0),
        socket: z.string().max(107).default('').describe('Path of the socket, for kind = "unix"').meta({ place: 'socket' }),
        socket_mode: z
          .string()
          .regex(/^0?[0-7]{3}$/, 'must be three octal digits')
          .default('660')
          .describe('File mode of the socket, in octal digits'),
        ...WEB_FIELDS,
        ...TLS_FIELDS,
      }),
    )
    .max(LISTENERS_MAX)
    .default([])
    .describe('Additional listeners, of any kind'),
};
export type ListenersSettings = InferFields<typeof LISTENER_SCHEMAS>;
/** An element of [[mqtt.listeners]]. What its kind does not need has its default. */
export type FurtherListenerSettings = ListenersSettings['listeners'][number];
export type ListenerKind = FurtherListenerSettings['kind'];

/** What is wrong with a listener's settings together, and with listeners beside each other. */
export function faultsOfListeners(settings: ListenedSettings): readonly (readonly [path: string, what: string])[] {
  const faults: (readonly [string, string])[] = [];
  const listeners = listenersOf(settings);
  const servesClients = settings.roles?.includes('broker') !== false;
  if (servesClients && listeners.every(({ isOptional }) => isOptional)) faults.push(['mqtt.tcp.enabled', 'no listener is enabled']);
  const places = new Map<string, string>();
  const names = new Set<string>(DEFAULT_NAMES);
  for (const { name } of settings.mqtt.listeners) {
    if (names.has(name)) faults.push(['mqtt.listeners', `"${name}" is defined twice`]);
    names.add(name);
  }
  for (const listener of listeners) {
    for (const [key, what] of faultsOf(listener)) {
      const path = pathOfListener(listener, key);
      faults.push([path, path === 'mqtt.listeners' ? `"${listener.name}": ${key} ${what}` : what]);
    }
    if (listener.isOptional) continue;
    const place = listener.kind === 'unix' ? listener.socket : listener.port === 0 ? '' : `${listener.host}:${listener.port}`;
    const other = places.get(place);
    if (place !== '' && other !== undefined) {
      faults.push([pathOfListener(listener, 'port'), `is the same as ${other}.port; give each listener its own port`]);
    }
    if (place !== '') places.set(place, listener.name);
  }
  return faults;
}

function faultsOf(listener: ListenerDefinition): readonly (readonly [key: string, what: string])[] {
  const faults: (readonly [string, string])[] = [];
  const { kind } = listener;
  if (kind === 'unix' && listener.socket === '') faults.push(['socket', 'is required: the path of the unix socket']);
  if (kind !== 'unix' && listener.socket !== '') faults.push(['socket', 'applies only to kind = "unix"']);
  if (listener.takesPlainText === true && listener.verify === 'required') faults.push(['verify', 'requires tls_mode = "enforcing"']);
  if (!isTlsKind(kind)) {
    const needsTls =
      listener.protocol === 'rocketmq' ? 'requires tls_mode = "permissive" or "enforcing"' : 'applies only to the kinds tls and wss';
    const given = (['cert', 'key', 'chain', 'ca', 'crl', 'psk_file'] as const).filter((key) => listener[key] !== '');
    for (const key of given) faults.push([key, needsTls]);
    if (listener.sni.length > 0) faults.push(['sni', needsTls]);
    if (listener.verify !== 'none') faults.push(['verify', needsTls]);
  }
  if (kind !== 'ws' && kind !== 'wss') {
    if (listener.origins.length > 0) faults.push(['origins', 'applies only to the kinds ws and wss']);
    if (listener.behind_proxy) faults.push(['behind_proxy', 'applies only to the kinds ws and wss']);
    if (listener.compression) faults.push(['compression', 'applies only to the kinds ws and wss']);
  } else if (listener.compression && (listener.engine === 'ws' || listener.engine === 'uws')) {
    faults.push(['compression', 'requires engine = "auto" or "native"']);
  }
  faults.push(...faultsOfTlsFields(listener));
  if (listener.chain !== '' && listener.cert === '') faults.push(['chain', 'requires cert']);
  if (listener.psk_required && listener.psk_file === '') faults.push(['psk_required', 'requires psk_file']);
  if (listener.psk_required && listener.takesPlainText === true) faults.push(['psk_required', 'requires tls_mode = "enforcing"']);
  if (kind === 'ws' && listener.engine === 'uws' && listener.proxy_protocol !== 'off')
    faults.push(['engine', 'cannot be "uws" with proxy_protocol']);
  if (kind === 'wss' && listener.engine === 'uws') faults.push(['engine', 'cannot be "uws" with TLS']);
  return faults;
}

export function faultsOfTlsFields(
  listener: Pick<TlsListenerSettings, 'cert' | 'key' | 'ca' | 'crl' | 'verify' | 'tenant_from' | 'version_min' | 'version_max'>,
): (readonly [key: string, what: string])[] {
  const faults: (readonly [string, string])[] = [];
  if ((listener.cert === '') !== (listener.key === '')) faults.push(['cert', 'and key must be set together']);
  if (listener.verify !== 'none' && listener.ca === '') faults.push(['ca', 'is required to verify client certificates']);
  if (listener.crl !== '' && listener.verify === 'none') faults.push(['crl', 'requires verify = "optional" or "required"']);
  if ((listener.tenant_from === 'o' || listener.tenant_from === 'ou') && listener.verify === 'none')
    faults.push(['tenant_from', 'requires verify = "optional" or "required"']);
  if (listener.version_min > listener.version_max) faults.push(['version_min', 'is higher than version_max']);
  return faults;
}

/** The `enabled` of a listener that by default gives way to another program on its port. */
export function enabledOrAuto(meaning: string): z.ZodDefault<z.ZodType<boolean | 'auto'>> {
  return z
    .union([z.boolean(), z.enum(['auto', 'true', 'false'])])
    .transform((value) => (typeof value === 'string' && value !== 'auto' ? value === 'true' : value))
    .default('auto')
    .meta({ usually: '"auto"' })
    .describe(`${meaning}; auto: unless another program has its port`);
}
