import { isIPv6 } from 'node:net';
import { Agent, request } from 'undici';
import { HttpError } from './http-error.js';
import { type Kubernetes, type Stored, secretText } from './kubernetes.js';
import { type RobustCluster, secretNamesOf } from './resources.js';

const HTTP_PORT = 58080;
const READ_MS_MAX = 5000;
const CHANGE_MS_MAX = 20_000;
const RESPONSE_BYTES_MAX = 64 * 1024 * 1024;
/** Open connections, by the certificate authority that they trust. */
const AGENTS = new Map<string, Agent>();

/** A request to the HTTP port of one pod. @throws HttpError, or an error of the network. */
export type BrokerApi = (method: 'GET' | 'PUT' | 'POST' | 'DELETE', path: string, body?: object) => Promise<unknown>;

/** Reads the cluster's credentials. The token is sent only to pods that show the cluster's certificate. */
export async function brokerApis(kubernetes: Kubernetes, cluster: RobustCluster): Promise<(pod: Stored<'Pod'>) => BrokerApi> {
  const { name, namespace } = cluster.metadata;
  const { auth, node } = secretNamesOf(cluster);
  const token = secretText(await kubernetes.get('Secret', namespace, auth), auth, 'api-token');
  const ca = secretText(await kubernetes.get('Secret', namespace, node), node, 'ca.crt');
  const domain = `${name}-nodes.${namespace}.svc.${cluster.spec.cluster?.domain ?? 'cluster.local'}`;
  const dispatcher = AGENTS.get(ca) ?? new Agent({ connect: { ca, timeout: READ_MS_MAX }, maxResponseSize: RESPONSE_BYTES_MAX });
  AGENTS.set(ca, dispatcher);
  return (pod) => async (method, path, body) => {
    const ip = pod.status?.podIP;
    if (!ip) throw new Error('the pod has no address');
    const deadlineMs = method === 'GET' ? READ_MS_MAX : CHANGE_MS_MAX;
    const options = {
      method,
      dispatcher,
      servername: `${pod.metadata.name}.${domain}`,
      headers: { authorization: `Bearer ${token}`, ...(body && { 'content-type': 'application/json' }) },
      body: body && JSON.stringify(body),
      // The deadline covers the whole exchange, so a silent pod cannot hold up the operator.
      signal: AbortSignal.timeout(deadlineMs),
    };
    const response = await request(`https://${isIPv6(ip) ? `[${ip}]` : ip}:${HTTP_PORT}${path}`, options).catch((cause: unknown) => {
      throw options.signal.aborted ? new Error(`${ip} did not answer within ${deadlineMs} ms`, { cause }) : cause;
    });
    if (response.statusCode >= 300) throw new HttpError(response.statusCode, await response.body.text());
    return await response.body.json();
  };
}

/** The name goes into the query, where no character has a meaning for the path. */
export function entryPath(list: string, tenant: string, name: string): string {
  return `/api/v1/${list}/-?${new URLSearchParams({ tenant, name })}`;
}
