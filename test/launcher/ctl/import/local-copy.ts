import assert from 'node:assert/strict';
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { userInfo } from 'node:os';
import { join } from 'node:path';
import { OPTIONS } from '../../../../src/launcher/ctl/import/mosquitto/options.js';
import { freePort } from '../../../harness/free-port.js';

export interface Endpoint {
  readonly port: number;
  isWeb: boolean;
  isTls: boolean;
  /** The user name comes from the client certificate. */
  usesIdentity: boolean;
}

export interface LocalCopy {
  readonly folder: string;
  readonly endpoints: Endpoint[];
  /** The lines of all ACL files. */
  readonly acl: string[];
  /** The configuration has no listener, so each broker gets its port on the command line. */
  isLocalOnly: boolean;
}

const OF_THE_MACHINE = ['user', 'pid_file', 'log_dest', 'persistence_location', 'bind_address', 'bind_interface', 'socket_domain'];

/** Rewrites a configuration so that it listens on free loopback ports and bridges only to `remote`. Passwords and ACLs stay unchanged. */
export async function makeLocal(folder: string, remote: string): Promise<LocalCopy> {
  const copy: LocalCopy = { folder, endpoints: [], acl: [], isLocalOnly: false };
  const addEndpoint = async (): Promise<Endpoint> => {
    const endpoint = { port: await freePort(), isWeb: false, isTls: false, usesIdentity: false };
    copy.endpoints.push(endpoint);
    return endpoint;
  };
  let isPerListener = false;
  const rewrite = async (path: string): Promise<void> => {
    const result = path === join(folder, 'mosquitto.conf') ? [`user ${userInfo().username}`] : [];
    let endpoint: Endpoint | undefined;
    for (const line of readFileSync(path, 'utf8').split('\n')) {
      const [key, value = ''] = line.trim().split(/\s+/);
      if (OF_THE_MACHINE.includes(key)) continue;
      if (key === 'listener' || key === 'port') {
        endpoint = await addEndpoint();
        result.push(`${key} ${endpoint.port}${key === 'port' ? '\nbind_address' : ''} 127.0.0.1`, 'socket_domain ipv4');
        continue;
      }
      result.push(key === 'address' || key === 'addresses' ? `address ${remote}` : line);
      if (/^[a-z_]+(?:_dir|file)$/.test(key)) assert.doesNotMatch(value, /^\/|\.\./, `${key} must stay inside the folder`);
      if (key === 'acl_file') copy.acl.push(...readFileSync(join(folder, value), 'utf8').split('\n'));
      if (key === 'include_dir' && existsSync(join(folder, value)))
        for (const name of readdirSync(join(folder, value))) if (name.endsWith('.conf')) await rewrite(join(folder, value, name));
      if (key === 'per_listener_settings') isPerListener = value === 'true' || value === '1';
      const scope = OPTIONS.get(key)?.scope;
      if (scope !== 'listener' && !(scope === 'security' && isPerListener)) continue;
      assert.ok(endpoint !== undefined, `${key} before a listener would open port 1883 on all interfaces`);
      endpoint.isWeb ||= value === 'websockets';
      endpoint.isTls ||= key === 'certfile';
      endpoint.usesIdentity ||= key.endsWith('_as_username') && value === 'true';
    }
    writeFileSync(path, `${result.join('\n')}\n`);
  };
  await rewrite(join(folder, 'mosquitto.conf'));
  copy.isLocalOnly = copy.endpoints.length === 0;
  if (copy.isLocalOnly) await addEndpoint();
  return copy;
}
