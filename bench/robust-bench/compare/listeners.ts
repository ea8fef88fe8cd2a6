import { connect } from 'node:net';
import { InvalidArgumentError } from 'commander';
import { countOf, hostOf } from '../flags.js';
import type { Scheme } from '../fleet-loads.js';

/* The MQTT listeners of a running broker: how the command line names them, and which of them accept connections. */

/** The order of the ports on the command line. */
export const SCHEMES: readonly Scheme[] = ['mqtt', 'mqtts', 'ws', 'wss'];
export const LISTENER_LABELS: Readonly<Record<Scheme, string>> = { mqtt: 'TCP', mqtts: 'TLS', ws: 'WebSocket', wss: 'WSS' };

const PROBE_MS_MAX = 5_000;

export interface Listeners {
  readonly host: string;
  readonly ports: Readonly<Partial<Record<Scheme, number>>>;
}

/** Parses "host:TCP,TLS,WS,WSS". A port that is empty or left out means that the broker has no such listener. */
export function listenersOf(text: string): Listeners {
  const match = /^(\[[^\]]+\]|[^:]+):([\d,]*\d[\d,]*)$/.exec(text);
  const ports = match?.[2].split(',') ?? [];
  if (match === null || ports.length > SCHEMES.length)
    throw new InvalidArgumentError(
      'Give a host and its ports for TCP, TLS, WebSocket and WSS, such as host:1883,8883,8083,8084 or host:1883,,8083.',
    );
  const entries = ports.flatMap((port, at) => (port === '' ? [] : [[SCHEMES[at], countOf(1, 65_535)(port)] as const]));
  return { host: hostOf(match[1]), ports: Object.fromEntries(entries) };
}

/** Returns why the listener cannot be used, or null if it accepts connections. */
export function faultOfListener({ host, ports }: Listeners, scheme: Scheme): Promise<string | null> {
  const port = ports[scheme];
  if (port === undefined) return Promise.resolve('no port was given');
  return new Promise((resolve) => {
    const socket = connect({ host, port, timeout: PROBE_MS_MAX });
    const end = (fault: string | null): void => {
      socket.destroy();
      resolve(fault === null ? null : `${host}:${port}: ${fault}`);
    };
    socket.once('connect', () => end(null));
    socket.once('timeout', () => end(`no answer in ${PROBE_MS_MAX} ms`));
    socket.once('error', (error) => end('code' in error ? `${error.code}` : error.message));
  });
}
