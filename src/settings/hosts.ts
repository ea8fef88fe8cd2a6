import { isIP } from 'node:net';
import * as z from 'zod';

/*
  Settings that hold a host name or an IP address. Other products take a port, a scheme or a list in the same place; here each of those is
  refused with the settings to write instead.
*/

/** listen: an address to bind. advertise: what others are told to connect to. connect: a server, or the directory of its unix socket. */
export type HostUse = 'listen' | 'advertise' | 'connect';

const HOST_NAME = /^[\p{L}\p{N}_][\p{L}\p{N}_.-]*$/u;
const URL_PARTS = /^(?<scheme>[A-Za-z][\w+.-]*:\/\/)?(?<host>\[[^\]]*\]|[^:/]*)(?::(?<port>\d+))?(?<path>\/.*)?$/;

/** The schema of a host. An advertised host may be empty, which is its default. */
export function host(use: HostUse, meaning: string): z.ZodDefault<z.ZodString> {
  const [hostKey, portKey] = use === 'advertise' ? ['advertised_host', 'advertised_port'] : ['host', 'port'];
  const usual = use === 'advertise' ? '' : '127.0.0.1';
  return z
    .string()
    .max(255)
    .overwrite(plainHost)
    .superRefine((text, context) => {
      const fault = text === usual ? null : faultOfHost(text, use, `${hostKey} = `, `${portKey} = `);
      if (fault !== null) context.addIssue({ code: 'custom', message: fault });
    })
    .default(usual)
    .describe(meaning)
    .meta({ hostUse: use });
}

/** Removes surrounding blanks, and the brackets that URLs put around an IPv6 address. */
export function plainHost(text: string): string {
  const trimmed = text.trim();
  return /^\[.*\]$/.test(trimmed) && isIP(trimmed.slice(1, -1)) === 6 ? trimmed.slice(1, -1) : trimmed;
}

/** @param hostLabel and portLabel precede the values in the advice: `host = ` or `--host `. @returns null if the host is valid. */
export function faultOfHost(text: string, use: HostUse, hostLabel: string, portLabel: string): string | null {
  const shown = JSON.stringify(text.replace(/[^/]*@/, '(secret)@'));
  if (use === 'advertise' && isWildcardAddress(text))
    return `${shown} is not an address that clients can connect to: write the name or address by which they reach this machine`;
  if (isHost(text) || (use === 'connect' && text.startsWith('/'))) return null;
  if (text === '*' && use === 'listen') return `${shown} is not an address: write "0.0.0.0" or "::" for all interfaces`;
  const parts = URL_PARTS.exec(text)?.groups;
  const named = parts?.host === '' && parts.port !== undefined && use === 'listen' ? '0.0.0.0' : plainHost(parts?.host ?? '');
  if (parts === undefined || !isHost(named)) return `${shown} is not a single host name or IP address`;
  const advice = `write ${hostLabel}"${named}"${parts.port === undefined ? '' : ` and ${portLabel}${parts.port}`}`;
  return `${shown} must be a host alone, without scheme, port or path: ${advice}`;
}

/** Whether other nodes can connect to `host:port`. */
export function isReachableAddress(address: string): boolean {
  const colon = address.lastIndexOf(':');
  const named = plainHost(address.slice(0, colon));
  const port = Number(address.slice(colon + 1));
  return isHost(named) && !isWildcardAddress(named) && port >= 1 && port <= 65_535;
}

/** Digits and dots alone are a mistyped address or a port, except for the short forms that resolvers take: `0` and `127.1`. */
function isHost(text: string): boolean {
  return isIP(text) !== 0 || (HOST_NAME.test(text) && !/^[\d.]+$/.test(text)) || /^(?:0|\d{1,3}\.\d+)$/.test(text);
}

function isWildcardAddress(text: string): boolean {
  return isHost(text) && /^[0.:]+$/.test(text);
}
