import type { DashboardLink } from '../../admin/questions/dashboard.js';
import { authorityOf } from '../../base/authority.js';
import { BrokerError } from '../../base/errors.js';
import { isLoopback } from '../../settings/contradictions.js';
import type { Settings } from '../../settings/schema.js';
import type { SignInLinks } from '../operations/operators/sign-in-links.js';
import type { HttpPort } from '../serving/listeners/http-port.js';

/**
 * Where the page is served. The public host name is used only where a browser can sign in by it, which takes a port that other machines
 * reach and a certificate other than the generated one.
 */
export function dashboardUrl(port: HttpPort, { node, http }: Settings): string {
  const isReachable = node.advertised_host !== '' && (!isLoopback(http.host) || isLoopback(node.advertised_host));
  const isPublic = isReachable && http.tls.enabled && (http.tls.cert !== '' || http.tls.sni.length > 0);
  return `${isPublic ? `https://${authorityOf(node.advertised_host, port.port)}` : port.url}/dashboard/`;
}

/** A link that signs in once. @throws BrokerError RMQ-1023 without an HTTP port. */
export function dashboardLink(http: HttpPort | null, links: SignInLinks, settings: Settings): DashboardLink {
  if (http === null)
    throw new BrokerError('RMQ-1023', '(the dashboard needs the HTTP listener, which is disabled)', { cure: 'Set http.enabled = true' });
  const { key, endsAtMs } = links.make();
  return { url: `${dashboardUrl(http, settings)}#/link/${key}`, endsAtMs };
}
