import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT } from '../source-files.js';
import { canMakeNamespaces } from './hosts.js';

const SCRIPT: string | undefined = [process.env.SHARED_DIR, join(ROOT, '../shared'), join(ROOT, '../../shared')]
  .flatMap((folder) => (folder === undefined ? [] : [join(folder, 'tools/netns.sh')]))
  .find((path) => existsSync(path));

/** @returns why there can be no test network here, or false. */
export function networkGate(): string | false {
  if (SCRIPT === undefined) return 'tools/netns.sh is not beside this clone (SHARED_DIR says where it is)';
  if (!canMakeNamespaces()) return 'network namespaces need root and iproute2';
  const missing = ['nft', 'wirefilter', 'vde_switch'].find((program) => spawnSync('which', [program]).status !== 0);
  return missing !== undefined && `${missing} is not installed (netns.sh install)`;
}

/** Hosts 1 to N in network namespaces, which can be cut off from each other or slowed. The test itself always reaches all of them. */
export class Network {
  /** The name has up to six letters, and differs between processes. */
  readonly #name: string =
    process.env.NETWORK ?? [...process.pid.toString(26)].map((digit) => String.fromCharCode(97 + Number.parseInt(digit, 26))).join('');
  readonly #folder: string;
  readonly #down = (): void => this.#run('down');

  /** @param folder takes the certificates of the hosts. */
  constructor(hosts: number, folder: string) {
    this.#folder = folder;
    this.#run('up', hosts);
    process.once('exit', this.#down);
    this.#run('certs', folder);
  }

  addressOf(host: number): string {
    return this.#output('address', host).trim();
  }

  /** What comes before the command of a process on that host. `ip netns exec` would also hold on to the mounts of other tests. */
  prefixOf(host: number): string[] {
    return ['nsenter', `--net=/run/netns/${this.#name}-${host}`];
  }

  /** The settings that a node needs beyond loopback. */
  settingsOf(host: number): string[] {
    const files = { cert: `${host}.pem`, key: `${host}.key`, ca: 'ca.pem' };
    return ['security.profile=open', ...Object.entries(files).map(([part, file]) => `grpc.tls.${part}=${join(this.#folder, file)}`)];
  }

  cut(host: number): void {
    this.#run('cut', host);
  }

  /** `host` does not hear the others, and they still hear it. */
  deafen(host: number, ...others: readonly number[]): void {
    this.#run('deaf', host, ...others);
  }

  slow(host: number, delayMs: number, jitterMs: number, lossPercent: number): void {
    this.#run('slow', host, `${delayMs}+${jitterMs}`, lossPercent);
  }

  heal(): void {
    this.#run('heal');
  }

  close(): void {
    process.off('exit', this.#down);
    this.#down();
  }

  #run(...words: readonly (string | number)[]): void {
    this.#output(...words);
  }

  #output(...words: readonly (string | number)[]): string {
    return execFileSync('bash', [SCRIPT ?? '', ...words.map(String)], { env: { ...process.env, NETWORK: this.#name }, encoding: 'utf8' });
  }
}
