import { Agent } from 'node:https';
import { isIPv6 } from 'node:net';
import { requestJson } from './https-json.js';
import { type Kubernetes, type Stored, secretText } from './kubernetes.js';
import { type RobustCluster, secretNamesOf } from './resources.js';

const HTTP_PORT = 58080;
const READ_MS_MAX = 5000;
const CHANGE_MS_MAX = 20_000;
const AGENT = new Agent({ keepAlive: true, timeout: 30_000 });

/** A request to the HTTP port of one pod. */
export type BrokerApi = (method: 'GET' | 'PUT' | 'POST' | 'DELETE', path: string, body?: object) => Promise<unknown>;

/** Reads the cluster's credentials. The token is sent only to pods that show the cluster's certificate. */
export async function brokerApis(kubernetes: Kubernetes, cluster: RobustCluster): Promise<(pod: Stored<'Pod'>) => BrokerApi> {
  const { name, namespace } = cluster.metadata;
  const { auth, node } = secretNamesOf(cluster);
  const token = secretText(await kubernetes.get('Secret', namespace, auth), auth, 'api-token');
  const ca = secretText(await kubernetes.get('Secret', namespace, node), node, 'ca.crt');
  const domain = `${name}-nodes.${namespace}.svc.${cluster.spec.cluster?.domain ?? 'cluster.local'}`;
  return (pod) => async (method, path, body) => {
    const ip = pod.status?.podIP;
    if (!ip) throw new Error('the pod has no address');
    const options = {
      method,
      ca,
      servername: `${pod.metadata.name}.${domain}`,
      agent: AGENT,
      headers: { authorization: `Bearer ${token}` },
    };
    const url = `https://${isIPv6(ip) ? `[${ip}]` : ip}:${HTTP_PORT}${path}`;
    return await requestJson(url, options, body, method === 'GET' ? READ_MS_MAX : CHANGE_MS_MAX);
  };
}

/** The name goes into the query, where no character has a meaning for the path. */
export function entryPath(list: string, tenant: string, name: string): string {
  return `/api/v1/${list}/-?${new URLSearchParams({ tenant, name })}`;
}
