import type { IncomingMessage } from 'node:http';
import { TLSSocket } from 'node:tls';

/*
  The cookie of somebody who signed in. Browsers send cookies to every port of a host, so its name has the port: nodes on one machine do not sign each
  other's operators out.

    __Host-robustmq-58080    over TLS: no other host, path or plain page can set or read it
    robustmq-58080           over plain HTTP, which is for this machine alone: browsers refuse the prefix there

  The nodes of one cluster may have different ports, so a node also looks for its sessions in the cookies of other ports.
*/

export interface Cookie {
  readonly name: string;
  readonly attributes: string;
}

const SHARED_ATTRIBUTES = 'Path=/; HttpOnly; SameSite=Strict';
const SESSION_COOKIES_MAX = 64;

/** @param isBehindProxy what the proxy says of the browser's connection is to be believed. @param suffix replaces the port. */
export function cookieOf(request: IncomingMessage, isBehindProxy: boolean, suffix?: string): Cookie {
  const { socket, headers } = request;
  const isSecure = socket instanceof TLSSocket || (isBehindProxy && /^https\b/i.test(textOf(headers['x-forwarded-proto'])));
  const name = `robustmq-${suffix ?? socket.localPort ?? 0}`;
  return isSecure ? { name: `__Host-${name}`, attributes: `${SHARED_ATTRIBUTES}; Secure` } : { name, attributes: SHARED_ATTRIBUTES };
}

/** @returns null if the request does not have it. */
export function valueIn(header: string | undefined, { name }: Cookie): string | null {
  for (const pair of (header ?? '').split(';')) {
    const at = pair.indexOf('=');
    if (pair.slice(0, at).trim() === name) return pair.slice(at + 1).trim();
  }
  return null;
}

/** The values of the session cookies of all ports, in the browser's order, so that every node chooses the same one. */
export function sessionIdsIn(header: string | undefined, { name }: Cookie): string[] {
  const ids: string[] = [];
  for (const pair of (header ?? '').split(';')) {
    const match = /^((?:__Host-)?robustmq-)\d+=([\w-]+)$/.exec(pair.trim());
    if (match !== null && name.startsWith(match[1])) ids.push(match[2]);
  }
  return ids.slice(-SESSION_COOKIES_MAX);
}

/** The header that sets it. @param value empty: it goes. */
export function settingOf({ name, attributes }: Cookie, value: string, secondsMax: number): string {
  return `${name}=${value}; ${attributes}; Max-Age=${secondsMax}`;
}

function textOf(header: string | readonly string[] | undefined): string {
  return typeof header === 'string' ? header : (header?.[0] ?? '');
}
