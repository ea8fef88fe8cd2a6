import { relative } from 'node:path';
import { authorityOf } from '../base/authority.js';
import { PROTOCOLS } from '../base/protocols.js';
import { isLoopback } from '../settings/contradictions.js';
import { doubtsOfMachine } from '../settings/machine-doubts.js';
import type { LoadedSettings } from '../settings/parse.js';
import type { Settings } from '../settings/schema.js';
import { hiddenFilters } from '../settings/stream-routing.js';
import type { RunningNode } from './ports.js';

/*
  What a person reads when the server is ready. Only what is true of this very server: addresses that answer, the engines in use,
  where the data lie and where the settings come from, and commands that work as they stand.
*/

export interface BannerFacts {
  readonly version: string;
  readonly node: RunningNode;
  readonly loaded: LoadedSettings;
  readonly readyMs: number;
  /** How this server is stopped: `Ctrl-C to stop`. */
  readonly howToStop: string;
}

export function banner(facts: BannerFacts): string {
  const { node, loaded, version } = facts;
  const { settings } = loaded;
  const shards = `${node.shardCount} ${node.shardCount === 1 ? 'shard' : 'shards'}`;
  const dashboardUrl = node.dashboardUrl();
  const httpUrl = publicUrl(`${settings.http.tls.enabled ? 'https' : 'http'}://${node.httpAddress}`, settings);
  const lines = [
    `RobustMQ ${version}   ${settings.node.id}   profile: ${settings.security.profile}   Node ${process.version}   ${shards}`,
    ...addressLines(node, settings),
    ...(node.grpcAddress === '' ? [] : [`  gRPC      ${node.grpcAddress}`]),
    ...(node.certificates.authorityPath === ''
      ? []
      : [`  TLS       clients that trust ${shownPath(node.certificates.authorityPath)} can verify this server`]),
    ...(node.httpAddress === '' ? [] : [`  HTTP      ${httpUrl}/metrics`]),
    ...(dashboardUrl === '' ? [] : [`  Dashboard ${dashboardUrl}`]),
    `  Data      ${shownPath(settings.data_path)}`,
    `  Config    ${loaded.files.length === 0 ? 'built-in defaults' : loaded.files.join(', ')}`,
    ...[...loaded.warnings, ...doubtsOfMachine(loaded)].map(({ where, what }) => `  Warning   ${where === '' ? '' : `${where}: `}${what}`),
    ...hiddenFilters(settings.streams).map(({ text }) => `  Warning   ${text}`),
    `  Engines   transport ${node.transportKind}${settings.mqtt.ws.enabled ? `, WebSocket ${node.webSocketEngine}` : ''}`,
    `  ${reachNote(node)}`,
    ...tryLines(node, settings),
    `Ready in ${(facts.readyMs / 1000).toFixed(2)} s. ${facts.howToStop}.`,
  ];
  return `${lines.join('\n')}\n`;
}

/** The listeners whose scheme does not tell what they are for. */
const ROLES: ReadonlyMap<string, string> = new Map([
  ['rocketmq.name_server', 'name server, for remoting clients'],
  ['rocketmq.broker', 'broker, which the name server sends them to'],
  ['rocketmq.broker.vip', 'VIP channel of the broker'],
  ['rocketmq.grpc', 'endpoint for gRPC clients'],
]);

/** A line for each protocol, and one for each listener with a role of its own. */
function addressLines({ listeners, managementUrl }: RunningNode, settings: Settings): string[] {
  return Object.entries(PROTOCOLS).flatMap(([protocol, { title, schemes }]) => {
    const own = listeners
      .filter(({ url }) => Object.values(schemes).includes(url.split(':')[0]))
      .map(({ name, url }) => ({ url: publicUrl(url, settings), role: ROLES.get(name) }));
    if (protocol === 'amqp' && managementUrl)
      own.push({ url: `${publicUrl(managementUrl, settings)}/api`, role: "RabbitMQ's management API" });
    const urls = own.filter(({ role }) => role === undefined).map(({ url }) => url);
    const rows = own.filter(({ role }) => role !== undefined).map(({ url, role }) => `${url} (${role})`);
    if (urls.length > 0) rows.unshift(urls.join('   '));
    return rows.map((row, index) => `  ${(index === 0 ? title : '').padEnd(10)}${row}`);
  });
}

/** Puts the public host name in the place of a wildcard address, to which no client can connect. */
function publicUrl(url: string, { node: { advertised_host: host } }: Settings): string {
  return host === '' ? url : url.replace(/\/\/(?:0\.0\.0\.0|\[::\]):(\d+)/, (_, port: string) => `//${authorityOf(host, Number(port))}`);
}

function reachNote(node: RunningNode): string {
  const { listeners } = node;
  if (listeners.length === 0) return 'No clients: this node does not have the role broker.';
  const far = listeners.filter((listener) => !isLoopback(listener.host));
  if (far.length === 0) return 'Local only: other machines cannot connect.';
  const open = far.filter(({ name, secondPortOf }) => node.takesAnonymous?.(secondPortOf ?? name)).map(({ name }) => name);
  if (open.length === 0) return 'Other machines can connect, and must log in.';
  return `OPEN TO EVERYONE: other machines can connect without a login (${open.join(', ')}).`;
}

/** Listeners in the order of how easy they are to try. */
const SCHEMES = ['mqtt', 'ws', 'mqtts', 'wss'];

/** Commands for the MQTT listener that is easiest to try: Mosquitto's clients, or MQTT.js for WebSocket. */
function tryLines(running: RunningNode, { node }: Settings): string[] {
  const {
    listeners,
    certificates: { authorityPath },
  } = running;
  const [first] = SCHEMES.flatMap((scheme) => listeners.filter(({ url }) => url.startsWith(`${scheme}://`)));
  if (first === undefined) return [];
  const [scheme] = first.url.split(':');
  const isWebSocket = scheme.startsWith('ws');
  const trust = authorityPath === '' ? 'CA_FILE' : shownPath(authorityPath);
  const isVerified = (scheme === 'mqtts' || scheme === 'wss') && authorityPath === '' && !isLoopback(first.host);
  const host = isVerified && node.advertised_host !== '' ? node.advertised_host : reachable(first.host);
  const at = [
    ...(isWebSocket ? [`-l ${scheme}`] : []),
    `-h ${host} -p ${first.port}`,
    ...(isWebSocket ? [`--path ${new URL(first.url).pathname}`] : []),
    ...(scheme === 'mqtts' || scheme === 'wss' ? [`${isWebSocket ? '--ca' : '--cafile'} ${trust}`] : []),
    ...(running.takesAnonymous?.(first.name) ? [] : ['-u USER -P PASSWORD']),
  ].join(' ');
  const [sub, pub] = isWebSocket ? ['npx mqtt sub', 'npx mqtt pub'] : ['mosquitto_sub', 'mosquitto_pub'];
  return ['', 'Try it:', `  ${sub} ${at} -t 'demo/#' -v`, `  ${pub} ${at} -t demo/hello -m hi`, ''];
}

/** An address to connect to: "all addresses" is none. */
function reachable(host: string): string {
  if (host === '0.0.0.0') return '127.0.0.1';
  return host === '::' ? '::1' : host;
}

function shownPath(path: string): string {
  const fromHere = relative(process.cwd(), path);
  if (fromHere === '') return '.';
  return fromHere.startsWith('..') ? path : `./${fromHere}`;
}
