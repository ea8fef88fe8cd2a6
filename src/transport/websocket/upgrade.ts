import { createHash } from 'node:crypto';
import { hostname } from 'node:os';
import { type IpNetwork, parseNetwork } from '../../base/ip-network.js';
import type { PeerFacts } from '../ports.js';
import { chooseDeflate, type DeflateAgreement } from './deflate-offer.js';
import { clientOf } from './forwarded-for.js';
import { isTrustedOrigin, normalOrigin, ORIGIN_LENGTH_MAX, type TrustedOrigins } from './page-origin.js';

/* Decides whether an HTTP request becomes a WebSocket for MQTT (RFC 6455 §4.2, MQTT 5.0 §6). All engines use this decision. */

/** The settings of a listener that the decision depends on. */
export interface UpgradeSettings {
  readonly path: string;
  readonly origins: readonly string[];
  readonly behind_proxy: boolean;
  readonly proxy_trusted: readonly string[];
}

export interface UpgradeRules extends TrustedOrigins {
  /** The listener serves this path and `/`. */
  readonly path: string;
  /** The peers whose header X-Forwarded-For is read. */
  readonly proxies: readonly IpNetwork[];
  /** An upgrade was refused, or a client exceeded a limit of the engine. Plain requests, such as health checks, are not reported. */
  readonly onRefused: (cause: string, address: string) => void;
}

export interface UpgradeRequest {
  readonly method: string;
  readonly target: string;
  /** Returns the values of all lines with that name, joined by commas, or the empty string. */
  header(lowerCaseName: string): string;
}

export interface UpgradeRefusal {
  /** The code and the reason phrase. */
  readonly status: string;
  readonly headers: readonly (readonly [name: string, value: string])[];
  /** Printable ASCII. */
  readonly body: string;
}

export interface AcceptedUpgrade {
  readonly subProtocol: string;
  readonly peer: PeerFacts;
}

const BAD_REQUEST = '400 Bad Request';
const NOT_FOUND = '404 Not Found';
const UPGRADE_REQUIRED = '426 Upgrade Required';
/** RFC 6455 §1.3. */
const KEY_SUFFIX = '258EAFA5-E914-47DA-95CA-C5AB0DC85B11';
const KEY = /^[+/0-9A-Za-z]{22}==$/;
/** Version 8 is a late draft with the same frames. */
const VERSIONS = ['13', '8'];
/** The standard name is `mqtt`. Clients of MQTT 3.1 offer `mqttv3.1`, and others name their version likewise: `mqttv5.0`, `mqtt-v3.1.1`. */
const SUB_PROTOCOL = /^mqtt(-?v\d(\.\d){0,2})?$/;
const REQUEST_LINE = /^([A-Z]+) ([^ ]+) HTTP\/1\.[01]$/;
const HEADER_NAME = /^[\w!#$%&'*+.^`|~-]+(?=:)/;

export function upgradeRulesOf(settings: UpgradeSettings, onRefused: UpgradeRules['onRefused']): UpgradeRules {
  return {
    path: pathOf(settings.path),
    origins: settings.origins.map(normalOrigin),
    machineName: hostname().toLowerCase(),
    proxies: settings.behind_proxy ? settings.proxy_trusted.flatMap((network) => parseNetwork(network) ?? []) : [],
    onRefused,
  };
}

/**
 * Answers a request for an engine that has no HTTP parser. It never throws, and its result holds no slice of `head`.
 * @param head the request line and all headers, as Latin-1 text.
 * @param startDeflate is called if an accepted client offers compression, and returns whether the connection gets it.
 * @returns the whole HTTP response, and the facts about the client, which are null for a refusal.
 */
export function answerUpgrade(
  head: string,
  rules: UpgradeRules,
  peer: PeerFacts,
  startDeflate: ((agreement: DeflateAgreement) => boolean) | null = null,
): { response: string; peer: PeerFacts | null } {
  const request = parseHead(head);
  if (request === null) return { response: refusalText(refuse(rules, peer, BAD_REQUEST, 'the request is not valid HTTP')), peer: null };
  const decision = decideUpgrade(request, rules, peer);
  if ('status' in decision) return { response: refusalText(decision), peer: null };
  const accept = createHash('sha1')
    .update(`${request.header('sec-websocket-key')}${KEY_SUFFIX}`)
    .digest('base64');
  const deflate = startDeflate === null ? null : chooseDeflate(request.header('sec-websocket-extensions'));
  const extensions = deflate !== null && startDeflate?.(deflate) ? `Sec-WebSocket-Extensions: ${deflate.response}\r\n` : '';
  const response =
    'HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n' +
    `Sec-WebSocket-Accept: ${accept}\r\nSec-WebSocket-Protocol: ${decision.subProtocol}\r\n${extensions}\r\n`;
  return { response, peer: decision.peer };
}

/** @param direct the other end of the socket, which may be a proxy. */
export function decideUpgrade(request: UpgradeRequest, rules: UpgradeRules, direct: PeerFacts): AcceptedUpgrade | UpgradeRefusal {
  const path = pathOf(request.target);
  const isServed = path === rules.path || path === '/';
  const key = request.header('sec-websocket-key');
  const asksUpgrade = request.header('upgrade').toLowerCase() === 'websocket';
  if (!asksUpgrade && key === '') return plainAnswer(isServed);

  const peer = clientOf(direct, (name) => request.header(name), rules.proxies);
  if (peer === null) return refuse(rules, direct, BAD_REQUEST, 'the header X-Forwarded-For does not end with an IP address');
  if (!isServed) return refuse(rules, peer, NOT_FOUND, `the listener does not serve the path ${printable(path)}`);
  if (!asksUpgrade || !/\bupgrade\b/i.test(request.header('connection'))) {
    const cause = 'the header Upgrade or Connection is missing; a proxy must pass both on';
    return refuse(rules, peer, UPGRADE_REQUIRED, cause, [['Upgrade', 'websocket']]);
  }
  if (request.method !== 'GET') return refuse(rules, peer, '405 Method Not Allowed', 'the method must be GET', [['Allow', 'GET']]);
  if (!KEY.test(key)) return refuse(rules, peer, BAD_REQUEST, 'the header Sec-WebSocket-Key is missing or invalid');
  if (!VERSIONS.includes(request.header('sec-websocket-version')))
    return refuse(rules, peer, BAD_REQUEST, 'the WebSocket version must be 13', [['Sec-WebSocket-Version', '13']]);
  const subProtocol = chooseSubProtocol(request.header('sec-websocket-protocol'));
  if (subProtocol === null) return refuse(rules, peer, BAD_REQUEST, 'the client does not offer the WebSocket sub-protocol mqtt');

  const origin = request.header('origin') || request.header('sec-websocket-origin');
  if (origin === '' || isTrustedOrigin(origin, request.header('host'), rules)) return { subProtocol, peer };
  const foreignOrigin = printable(origin);
  if (rules.origins.length > 0) return refuse(rules, peer, '403 Forbidden', `${foreignOrigin} is not among the origins of the listener`);
  // A browser presents its certificate for any page. With TLS, no other site can have the broker's own name.
  if (peer.certificate !== null && normalOrigin(origin) !== normalOrigin(`https://${request.header('host')}`))
    return refuse(
      rules,
      peer,
      '403 Forbidden',
      `a page of ${foreignOrigin} may use a client certificate only if the listener has it in its origins`,
    );
  return { subProtocol, peer: { ...peer, foreignOrigin } };
}

/** Returns the whole HTTP response. */
export function refusalText({ status, headers, body }: UpgradeRefusal): string {
  const lines = headers.map(([name, value]) => `${name}: ${value}\r\n`).join('');
  return `HTTP/1.1 ${status}\r\n${lines}Connection: close\r\nContent-Type: text/plain\r\nContent-Length: ${body.length}\r\n\r\n${body}`;
}

/** Returns the first offered sub-protocol that means MQTT, or null if there is none [MQTT-6.0.0-3]. */
export function chooseSubProtocol(header: string): string | null {
  for (const offered of header.split(',')) if (SUB_PROTOCOL.test(offered.trim())) return offered.trim();
  return null;
}

/** Returns the path without the query and without a final slash. A proxy may send a whole URL as the target (RFC 9112 §3.2.2). */
function pathOf(target: string): string {
  const [path] = target.replace(/^https?:\/\/[^/?]*/i, '').split('?', 1);
  return (path.endsWith('/') ? path.slice(0, -1) : path) || '/';
}

function parseHead(head: string): UpgradeRequest | null {
  const [first, ...lines] = head.split('\r\n');
  const start = REQUEST_LINE.exec(first);
  if (start === null) return null;
  const headers = new Map<string, string>();
  for (const line of lines) {
    if (line === '') break;
    const name = HEADER_NAME.exec(line)?.[0].toLowerCase();
    if (name === undefined || /[\r\n]/.test(line)) return null;
    const value = line.slice(name.length + 1).trim();
    const earlier = headers.get(name);
    headers.set(name, earlier === undefined ? value : `${earlier},${value}`);
  }
  return { method: start[1], target: start[2], header: (name) => headers.get(name) ?? '' };
}

function plainAnswer(isServed: boolean): UpgradeRefusal {
  if (!isServed) return { status: NOT_FOUND, headers: [], body: 'Not found.' };
  return { status: UPGRADE_REQUIRED, headers: [['Upgrade', 'websocket']], body: 'MQTT over WebSocket.' };
}

function refuse(
  rules: UpgradeRules,
  peer: PeerFacts,
  status: string,
  cause: string,
  headers: UpgradeRefusal['headers'] = [],
): UpgradeRefusal {
  rules.onRefused(cause, peer.address);
  return { status, headers, body: `Refused: ${cause}.` };
}

/** Returns a short copy that is safe to log. A slice would keep the whole request in memory. */
function printable(text: string): string {
  return Buffer.from(text.slice(0, ORIGIN_LENGTH_MAX).replace(/[^\x20-\x7e]/g, '?'), 'latin1').toString('latin1');
}
