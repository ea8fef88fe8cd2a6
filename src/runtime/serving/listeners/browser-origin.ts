import { authorityOf } from '../../../base/authority.js';
import { isLoopback } from '../../../settings/contradictions.js';
import type { HttpSettings } from '../../../settings/http-schema.js';

const HTTPS_PORT = 443;

/** The origin of the default redirect URL of single sign-on. @returns null if a browser cannot sign in by the public host name. */
export function browserOriginOf(http: HttpSettings, publicHost: string, port: number): string | null {
  const isServedDirectly = http.tls.enabled && (!isLoopback(http.host) || isLoopback(publicHost));
  if (publicHost === '' || !(http.behind_proxy || isServedDirectly)) return null;
  return new URL(`https://${authorityOf(publicHost, http.behind_proxy ? HTTPS_PORT : port)}`).origin;
}
