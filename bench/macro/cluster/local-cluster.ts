import { randomUUID } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import * as z from 'zod';
import { claimPort } from '../../../src/transport/websocket/claim-port.js';
import { onlyListeners } from '../../robust-bench/free-ports.js';
import { NodeProcess } from '../journal/node-process.js';

const NAMES = ['n1', 'n2', 'n3'];
const LISTENERS = onlyListeners('mqtt.tcp', 'grpc', 'http');
const HEALTH_MS_MAX = 120_000;
const HEALTH_LOOK_MS = 200;
const LANES = z.object({ lanes: z.array(z.object({ state: z.string(), copiesInSync: z.int(), term: z.int().nullable() })) });

type Lane = z.infer<typeof LANES>['lanes'][number];

/** Three nodes on this machine that are one broker. Nodes are numbered from 0. */
export class LocalCluster {
  readonly #folder = mkdtempSync(join(tmpdir(), 'robust-cluster-'));
  readonly #token = randomUUID();
  readonly #running = new Map<number, NodeProcess>();
  readonly #grpcPorts: readonly number[];
  readonly #httpPorts: readonly number[];
  readonly #settings: readonly string[];

  /** Runs a measurement with a healthy cluster, and removes the cluster afterwards. */
  static async use<Result>(settings: readonly string[], run: (cluster: LocalCluster) => Promise<Result>): Promise<Result> {
    const ports = await Promise.all([...NAMES, ...NAMES].map(() => claimPort('127.0.0.1', 0)));
    const cluster = new LocalCluster(ports.slice(0, NAMES.length), ports.slice(NAMES.length), settings);
    try {
      await Promise.all(NAMES.map((_, node) => cluster.start(node)));
      await cluster.healthy();
      return await run(cluster);
    } finally {
      await Promise.all(NAMES.map((_, node) => cluster.kill(node)));
      rmSync(cluster.#folder, { recursive: true, force: true });
    }
  }

  private constructor(grpcPorts: readonly number[], httpPorts: readonly number[], settings: readonly string[]) {
    this.#grpcPorts = grpcPorts;
    this.#httpPorts = httpPorts;
    this.#settings = settings;
  }

  /** The MQTT port of a node that runs. */
  portOf(node: number): number {
    const running = this.#running.get(node);
    if (running === undefined) throw new Error(`${NAMES[node]} is not running`);
    return running.port;
  }

  async start(node: number): Promise<void> {
    const peers = NAMES.map((name, at) => `${name}=127.0.0.1:${this.#grpcPorts[at]}`).join(',');
    const own = [`node.id=${NAMES[node]}`, `grpc.port=${this.#grpcPorts[node]}`, `http.port=${this.#httpPorts[node]}`];
    const shared = [`metadata.peers=${peers}`, `metadata.token=${this.#token}`, 'cluster.port=0', ...this.#settings];
    this.#running.set(node, await NodeProcess.start(join(this.#folder, NAMES[node]), ...LISTENERS, ...own, ...shared));
  }

  async kill(node: number): Promise<void> {
    const running = this.#running.get(node);
    this.#running.delete(node);
    await running?.end('SIGKILL');
  }

  /** Waits until each node sees every lane with three copies in sync and its planned leader. */
  healthy(): Promise<void> {
    return this.#until(({ state, copiesInSync }) => state === 'healthy' && copiesInSync === NAMES.length);
  }

  /** The leads may still have to be balanced. */
  inSync(): Promise<void> {
    return this.#until(({ copiesInSync }) => copiesInSync === NAMES.length);
  }

  /** The sum of the terms of all lanes. Each election raises it. */
  async terms(): Promise<number> {
    return (await this.#lanesOf(NAMES[0])).reduce((sum, { term }) => sum + (term ?? 0), 0);
  }

  journalOf(node: number): string {
    return join(this.#folder, NAMES[node], 'journal');
  }

  async #until(isGood: (lane: Lane) => boolean): Promise<void> {
    const deadlineMs = performance.now() + HEALTH_MS_MAX;
    for (const name of NAMES)
      for (let problem = await this.#problemOf(name, isGood); problem !== null; problem = await this.#problemOf(name, isGood)) {
        if (performance.now() > deadlineMs) throw new Error(`the cluster does not become healthy: ${problem}`);
        await sleep(HEALTH_LOOK_MS);
      }
  }

  /** Asks the HTTP API, since starting robust-ctl would disturb the measurement. */
  async #lanesOf(name: string): Promise<readonly Lane[]> {
    const token = readFileSync(join(this.#folder, name, 'secrets/http-token'), 'utf8').trim();
    const url = `http://127.0.0.1:${this.#httpPorts[NAMES.indexOf(name)]}/api/v1/cluster/lanes`;
    const response = await fetch(url, { headers: { authorization: `Bearer ${token}` } });
    return LANES.parse(await response.json()).lanes;
  }

  async #problemOf(name: string, isGood: (lane: Lane) => boolean): Promise<string | null> {
    try {
      const lanes = await this.#lanesOf(name);
      return lanes.length > 0 && lanes.every(isGood) ? null : JSON.stringify(lanes);
    } catch (error) {
      return String(error);
    }
  }
}
