import assert from 'node:assert/strict';
import { appendFileSync, mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { TEST_DISK } from '../durability/run-options.js';
import { eventually } from '../resilience/deadline.js';
import { ClusterNode, type NodeOptions, TOKEN } from './cluster-node.js';
import { freePort } from './free-port.js';
import { Network } from './network.js';

const KEEPS = process.env.CLUSTER_KEEP !== undefined;
const HEALTH_MS_MAX = 120_000;

/** Real broker processes that form one broker. */
export class Cluster {
  /** The nodes that clients are told of, whether they run or not. */
  readonly members: ClusterNode[] = [];
  readonly #nodes: ClusterNode[] = [];
  /** Holds the data directories. */
  readonly folder: string;
  /** With CLUSTER_KEEP set, it writes a line to `clients.log`, beside the logs of the nodes. */
  readonly trace: ((line: string) => void) | null = KEEPS
    ? (line) => appendFileSync(join(this.folder, 'clients.log'), `${Date.now()} ${line}\n`)
    : null;
  #network: Network | null = null;

  constructor(disk = TEST_DISK) {
    this.folder = mkdtempSync(join(disk, 'robustmq-cluster-'));
  }

  /**
   * Runs a test with a cluster that has no nodes yet, and removes the cluster afterwards. No process or thread may crash by itself.
   * With CLUSTER_KEEP set, the logs and data directories of a failed test are kept.
   */
  static async use(where: 'loopback' | 'network', run: (cluster: Cluster) => Promise<void>): Promise<void> {
    const cluster = new Cluster();
    let isKept = false;
    try {
      if (where === 'network') cluster.#network = new Network(3, cluster.folder);
      await run(cluster);
      cluster.#expectNoCrash();
    } catch (error) {
      isKept = KEEPS;
      const tails = cluster.#nodes.map((node) => `-- ${node.name}\n${node.tail()}`).join('\n');
      throw new Error(`${error instanceof Error ? error.message : error}\n${isKept ? `see ${cluster.folder}` : tails}`, { cause: error });
    } finally {
      await cluster.close(isKept);
    }
  }

  async close(keepsFiles = false): Promise<void> {
    await Promise.all(this.#nodes.map((node) => node.dispose()));
    this.#network?.close();
    if (!keepsFiles) rmSync(this.folder, { recursive: true, force: true });
  }

  /** Creates the next node without starting it. */
  prepare(options: Omit<NodeOptions, 'name' | 'number'>): ClusterNode {
    const number = this.#nodes.length + 1;
    const name = `n${number}`;
    const dataPath = join(this.folder, name);
    const node = new ClusterNode({ ...options, name, number, dataPath, logPath: KEEPS ? `${dataPath}.log` : undefined });
    this.#nodes.push(node);
    return node;
  }

  get network(): Network {
    return this.#network ?? assert.fail('this cluster is on loopback');
  }

  /** Every node that it has had. */
  get nodes(): readonly ClusterNode[] {
    return this.#nodes;
  }

  /** Starts three nodes that name each other in `metadata.peers`. @param build the checkout to run, if it is not this one. */
  async startThree(build?: string, settingsOf: (node: ClusterNode) => readonly string[] = () => []): Promise<void> {
    const nodes = [await this.#newNode(), await this.#newNode(), await this.#newNode()];
    for (const node of nodes) {
      node.settings.push(peersOf(nodes), ...settingsOf(node));
      node.build = build ?? node.build;
    }
    this.members.push(...nodes);
    await Promise.all(nodes.map((node) => node.start()));
    await this.healthy();
  }

  /** Starts a node with an empty disk. It joins the members, if there are any. */
  async add(prepare?: (node: ClusterNode) => Promise<void>, ...joinFlags: string[]): Promise<ClusterNode> {
    const node = await this.#newNode();
    await prepare?.(node);
    await node.start();
    if (this.members.length > 0) await node.execCtl('cluster', 'join', this.members[0].grpcAddress, '--token', TOKEN, ...joinFlags);
    this.members.push(node);
    return node;
  }

  /** Removes a node, which may be running or lost, and waits until its copies are on the others. */
  async remove(node: ClusterNode): Promise<void> {
    await this.beginRemoval(node);
    await this.healthy();
    await node.stop();
  }

  async beginRemoval(node: ClusterNode): Promise<void> {
    this.members.splice(this.members.indexOf(node), 1);
    node.mayExit = true;
    await this.members[0].execCtl('cluster', 'leave', node.name, '--yes');
  }

  /** Waits until every member sees exactly the members, and each lane with its planned leader and all its copies in sync. */
  async healthy(): Promise<void> {
    const names = this.members.map(({ name }) => name).sort();
    let problem: string | undefined;
    const problemOf = async (node: ClusterNode): Promise<string | undefined> => {
      const { nodes, lanes } = await node.lanes();
      const seen = nodes.map(({ name, state, isLinked }) =>
        state === 'active' && isLinked ? name : `${name} (${state}, linked: ${isLinked})`,
      );
      if (seen.sort().join() !== names.join()) return `${node.name} sees the nodes ${seen.join(', ')}`;
      const lane = lanes.find(({ state, copiesInSync }) => state !== 'healthy' || copiesInSync < Math.min(3, names.length));
      return lane && `${node.name} sees ${JSON.stringify(lane)}`;
    };
    const isHealthy = async (): Promise<boolean> => {
      this.#expectNoCrash();
      const problems = await Promise.all(this.members.map((node) => problemOf(node).catch((error: unknown) => `${node.name}: ${error}`)));
      problem = problems.find((found) => found !== undefined);
      return problem === undefined;
    };
    await eventually('the cluster is healthy', isHealthy, HEALTH_MS_MAX).catch((error: Error) => {
      throw new Error(`${error.message}${problem === undefined ? '' : `; ${problem}`}`);
    });
  }

  /** The members that lead a lane. */
  async leaders(): Promise<ClusterNode[]> {
    const { lanes } = await this.members[0].lanes();
    return this.members.filter(({ name }) => lanes.some(({ leader }) => leader === name));
  }

  #expectNoCrash(): void {
    for (const { name, crash, warnings } of this.#nodes) {
      if (crash !== null) throw new Error(`${name}: ${crash}`);
      const death = warnings.find(({ event }) => event.endsWith('.died') || event === 'hub.violation');
      if (death !== undefined) throw new Error(`${name} logged ${JSON.stringify(death)}`);
    }
  }

  /** Clients find the node at the same MQTT and Kafka ports after a restart. */
  async #newNode(): Promise<ClusterNode> {
    const ports = { mqtt: await freePort(), kafka: await freePort(), grpc: await freePort() };
    const number = this.#nodes.length + 1;
    const host = this.#network?.addressOf(number) ?? '127.0.0.1';
    const listeners = [`mqtt.tcp.host=${host}`, `kafka.tcp.host=${host}`, 'kafka.tcp.enabled=true', 'http.enabled=false'];
    // Two shards: up to five nodes share one machine.
    const settings = [...listeners, 'runtime.shards=2', ...(this.#network?.settingsOf(number) ?? [])];
    return this.prepare({ host, ports, settings, prefix: this.#network?.prefixOf(number) ?? [] });
  }
}

/** The setting with which these nodes form a cluster at their first start. */
export function peersOf(nodes: readonly ClusterNode[]): string {
  return `metadata.peers=${nodes.map(({ name, grpcAddress }) => `${name}=${grpcAddress}`).join(',')}`;
}
