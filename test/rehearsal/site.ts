import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { blocksOf } from '../docs/code-blocks.js';
import { TEST_DISK } from '../durability/run-options.js';
import type { Hosts } from '../harness/hosts.js';
import { TestAuthority } from '../runtime/test-authority.js';
import { Machine } from './machine.js';
import { until } from './waiting.js';

/** Every application has a user of its name with this password. */
export const PASSWORD = 'a-password-of-the-rehearsal';

const [SINGLE_NODE_SETTINGS, CLUSTER_SETTINGS] = blocksOf('docs/production.md')
  .filter(({ language }) => language === 'toml')
  .map(({ text }) => text);

/** Five machines, which are set up with the settings files of docs/production.md. */
export class Site {
  readonly folder: string = mkdtempSync(join(TEST_DISK, 'robustmq-rehearsal-'));
  /** n1 to n3 form the cluster, n4 joins it later, and the last one takes the restored backup. */
  readonly machines: readonly Machine[];
  readonly members: Machine[];
  /** The address at which the machines reach this process. */
  readonly ownAddress: string;
  readonly #publicAuthority = new TestAuthority('clients trust this');
  readonly #clusterAuthority = new TestAuthority('nodes trust this');
  readonly #secrets = { 'cluster.token': randomBytes(32).toString('hex') };

  constructor(hosts: Hosts) {
    this.machines = ['n1', 'n2', 'n3', 'n4', 'trial'].map((name, at) => new Machine(name, hosts.hosts[at], this.folder));
    this.members = this.machines.slice(0, 3);
    this.ownAddress = this.machines[0].address.replace(/\d+$/, '254');
  }

  get caPath(): string {
    return this.#publicAuthority.path('ca.pem');
  }

  get ca(): Buffer {
    return readFileSync(this.caPath);
  }

  async startCluster(tarball: string): Promise<void> {
    await Promise.all(this.members.map((machine) => this.prepareNode(machine, tarball)));
    await Promise.all(this.members.map((machine) => machine.start()));
    await this.healthy();
    for (const machine of this.members) machine.putFile('server.toml', withoutPeers(this.#clusterSettingsOf(machine)));
  }

  async prepareNode(machine: Machine, tarball: string): Promise<void> {
    const settings = this.#clusterSettingsOf(machine);
    await this.#prepare(machine, tarball, this.members.includes(machine) ? settings : withoutPeers(settings));
  }

  async prepareSingleNode(machine: Machine, tarball: string): Promise<void> {
    const settings = this.#localize(SINGLE_NODE_SETTINGS.replaceAll('broker.example', machine.address), machine);
    await this.#prepare(machine, tarball, settings);
  }

  /** What a client of the ports between nodes needs. */
  nodeCredentials(): { ca: Buffer; cert: string; key: string } {
    return { ca: this.#clusterAuthority.read('ca.pem'), ...this.#clusterAuthority.pair('n1') };
  }

  /** Gives a machine new certificates and keys. @returns the certificates that clients and other nodes must now see. */
  issueCertificates(machine: Machine): Record<'server' | 'node', string> {
    const issue = (authority: TestAuthority, file: string): string => {
      const { cert, key } = authority.issue(machine.name, `/CN=${machine.name}`, `IP:${machine.address}`);
      machine.putFile(`${file}.key`, key);
      machine.putFile(`${file}.pem`, cert);
      return cert;
    };
    return { server: issue(this.#publicAuthority, 'server'), node: issue(this.#clusterAuthority, 'node') };
  }

  /** Waits until `cluster status` lists all members and no problems, on every member. */
  healthy(): Promise<void> {
    const problemsOf = async (machine: Machine): Promise<string[]> => {
      const { nodes, problems, mode } = JSON.parse(await machine.ctl('cluster', 'status', '-o', 'json'));
      const isWhole = mode === 'member' && nodes.length === this.members.length;
      return [...(isWhole ? [] : [`it is ${mode} with ${nodes.length} nodes`]), ...problems];
    };
    return until('the cluster has no problems', async () => {
      this.expectNoCrash();
      for (const machine of this.members) {
        const problems = await problemsOf(machine).catch((error: Error) => [error.message]);
        if (problems.length > 0) return problems.map((problem) => `${machine.name}: ${problem}`);
      }
      return [];
    });
  }

  expectNoCrash(): void {
    const crashes = this.machines.flatMap((machine) => machine.crashes);
    assert.deepEqual(crashes, []);
  }

  async close(keepsFiles: boolean): Promise<void> {
    await Promise.all(this.machines.map((machine) => machine.close()));
    if (!keepsFiles) rmSync(this.folder, { recursive: true, force: true });
  }

  async #prepare(machine: Machine, tarball: string, settings: string): Promise<void> {
    await Promise.all([machine.mountDisk(), machine.install(tarball)]);
    machine.putFile('server.toml', settings);
    machine.putFile('cluster-ca.pem', String(this.#clusterAuthority.read('ca.pem')));
    for (const [name, secret] of Object.entries(this.#secrets)) machine.putFile(name, `${secret}\n`);
    this.issueCertificates(machine);
  }

  #clusterSettingsOf(machine: Machine): string {
    const own = CLUSTER_SETTINGS.replace('id = "n1"', `id = "${machine.name}"`).replaceAll('= "n1.example', `= "${machine.address}`);
    const addressed = own.replace(/n(\d)\.example/g, (_, number) => this.machines[number - 1].address);
    return this.#localize(addressed, machine);
  }

  #localize(settings: string, { dataPath }: Machine): string {
    return settings.replace(/^data_path = .*/m, `data_path = "${dataPath}"`);
  }
}

function withoutPeers(settings: string): string {
  return settings.replace(/^peers = .*\n/m, '');
}
