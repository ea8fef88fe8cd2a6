import type { DashboardLink } from '../../admin/questions/dashboard.js';
import { BrokerError } from '../../base/errors.js';
import type { SignInLinks } from '../operators/sign-in-links.js';
import type { HttpPort } from './http-port.js';

/** Where the page is served. */
export function dashboardUrl(http: HttpPort): string {
  return `${http.url}/dashboard/`;
}

/** A link that signs in once. @throws BrokerError RMQ-1023 without an HTTP port. */
export function dashboardLink(http: HttpPort | null, links: SignInLinks): DashboardLink {
  if (http === null)
    throw new BrokerError('RMQ-1023', '(the dashboard needs the HTTP listener, which is disabled)', { cure: 'Set http.enabled = true' });
  const { key, endsAtMs } = links.make();
  return { url: `${dashboardUrl(http)}#/link/${key}`, endsAtMs };
}
