import { randomBytes } from 'node:crypto';
import { existsSync, writeFileSync } from 'node:fs';
import { createServer, type Server } from 'node:net';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import * as z from 'zod';
import { BrokerError } from '../base/errors.js';
import { dataPathOf, loadSettings, type SettingsInput } from '../settings/parse.js';
import { startInBackground, stopRunning } from './background.js';
import { EXIT } from './command-line.js';
import { askControl } from './control-client.js';
import { columns } from './ctl/columns.js';
import { cannotBeUsed, isLocked, makeDataDirectory } from './data-lock.js';

/* `robust-server demo-cluster`: three ordinary servers on this machine, each with a settings file and a data directory in one folder. */

const HOST = '127.0.0.1';
const NAMES = ['n1', 'n2', 'n3'] as const;
/** The ports of the first node. Each further node adds 100. */
const PORTS = {
  mqtt: 1883,
  kafka: 9092,
  amqp: 5672,
  management: 15_672,
  nameServer: 9876,
  remoting: 10_911,
  proxy: 8081,
  http: 58_080,
  grpc: 1228,
} as const;
const OF_ONE_NODE = /^(data_path|node\.id|[\w.]+\.port)\s*=(?!0$)/;
const SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;
const FORMING_MS_MAX = 30_000;
const ANSWER_MS_MAX = 10_000;
const CHECKS = z.object({ node: z.object({ checks: z.array(z.object({ name: z.string(), isWell: z.boolean() })) }) });

export interface DemoCluster {
  /** It is made if it is missing. What an earlier run left in it is used again. */
  readonly folder: string;
  /** Use any free ports instead of the usual ones. */
  readonly takesAnyPorts: boolean;
}

/** Runs until a signal ends it. @param scriptPath starts a server. @param assignments for every node. @returns the exit code. @throws BrokerError. */
export async function runDemoCluster(
  { folder, takesAnyPorts }: DemoCluster,
  scriptPath: string,
  assignments: readonly string[],
): Promise<number> {
  const ofOneNode = assignments.map((assignment) => OF_ONE_NODE.exec(assignment)?.[1]).find((name) => name !== undefined);
  if (ofOneNode !== undefined)
    throw new BrokerError('RMQ-1002', `(--set applies to all nodes, and each needs its own ${ofOneNode})`, {
      cure: `Change it in the settings files in ${folder}`,
    });
  const sets = assignments.flatMap((assignment) => ['--set', assignment]);
  const files = NAMES.map((name) => join(folder, `${name}.toml`));
  if (!files.some((file) => existsSync(file))) await writeSettings(folder, takesAnyPorts);
  const inputs = files.map((configPath): SettingsInput => ({ configPath, assignments }));
  const dataPaths = inputs.map(dataPathOf);
  for (const dataPath of dataPaths)
    if (existsSync(dataPath) && (await isLocked(dataPath)))
      throw new BrokerError('RMQ-1004', `(${dataPath})`, { cure: 'Stop that node with `robust-server stop`, or pass another folder' });

  const end = new AbortController();
  for (const signal of SIGNALS) process.on(signal, () => end.abort());
  try {
    const starts = await Promise.allSettled(
      inputs.map((input, at) => startInBackground(input, [scriptPath, 'start', '--foreground', files[at], ...sets])),
    );
    for (const start of starts) {
      if (start.status === 'rejected') throw start.reason;
      if ('ready' in start.value) continue;
      process.stderr.write(start.value.failed);
      return EXIT.failure;
    }
    await untilFormed(dataPaths, end.signal);
    if (!end.signal.aborted) process.stdout.write(bannerOf(folder, inputs));
    while (!end.signal.aborted) await delay(100);
    return EXIT.ok;
  } finally {
    // Through their control sockets, because the user may have restarted nodes meanwhile.
    await Promise.all(
      dataPaths.map(async (dataPath) => existsSync(dataPath) && (await isLocked(dataPath)) && (await stopRunning(dataPath))),
    );
    process.stdout.write(`The nodes are stopped. Their data stay in ${folder}.\n`);
  }
}

async function writeSettings(folder: string, takesAnyPorts: boolean): Promise<void> {
  const held: Server[] = [];
  const nodes: Record<keyof typeof PORTS, number>[] = [];
  for (const at of NAMES.keys()) {
    const pick = (usual: number): Promise<number> => holdPort(takesAnyPorts ? 0 : usual + 100 * at, held);
    nodes.push({
      mqtt: await pick(PORTS.mqtt),
      kafka: await pick(PORTS.kafka),
      amqp: await pick(PORTS.amqp),
      management: await pick(PORTS.management),
      nameServer: await pick(PORTS.nameServer),
      remoting: await pick(PORTS.remoting),
      proxy: await pick(PORTS.proxy),
      http: await pick(PORTS.http),
      grpc: await pick(PORTS.grpc),
    });
  }
  await Promise.all(held.map((server) => new Promise((resolve) => server.close(resolve))));
  const peers = nodes.map(({ grpc }, at) => `"${NAMES[at]}=${HOST}:${grpc}"`).join(', ');
  const token = randomBytes(24).toString('base64url');
  makeDataDirectory(folder);
  for (const [at, { mqtt, kafka, amqp, management, nameServer, remoting, proxy, http, grpc }] of nodes.entries()) {
    const lines = [
      ...[`data_path = "${NAMES[at]}"`, `node.id = "${NAMES[at]}"`, 'runtime.shards = 1'],
      ...[
        `metadata.peers = [${peers}]`,
        `metadata.token = "${token}"`,
        `grpc.port = ${grpc}`,
        ...(takesAnyPorts ? ['cluster.port = 0'] : []),
      ],
      ...[`http.port = ${http}`, `kafka.tcp.port = ${kafka}`, `mqtt.tcp.port = ${mqtt}`],
      `amqp.tcp.port = ${amqp}`,
      `amqp.management.port = ${management}`,
      `rocketmq.name_server.port = ${nameServer}`,
      `rocketmq.broker.port = ${remoting}`,
      `rocketmq.broker.vip_channel = ${!takesAnyPorts}`,
      `rocketmq.grpc.port = ${proxy}`,
      ...['mqtt.tls.enabled = false', 'mqtt.ws.enabled = false', 'mqtt.wss.enabled = false'],
    ];
    const path = join(folder, `${NAMES[at]}.toml`);
    try {
      writeFileSync(path, `${lines.join('\n')}\n`, { mode: 0o600 });
    } catch (error) {
      throw cannotBeUsed(path, error);
    }
  }
}

/** Listens on the port, or on a free one if it is taken, so that no two nodes get the same. */
function holdPort(port: number, held: Server[]): Promise<number> {
  return new Promise((resolve, reject) => {
    const server = createServer((socket) => socket.destroy());
    server.on('error', (error) => (port === 0 ? reject(error) : resolve(holdPort(0, held))));
    server.listen(port, HOST, () => {
      const address = server.address();
      held.push(server);
      resolve(typeof address === 'object' && address !== null ? address.port : port);
    });
  });
}

/** @throws BrokerError RMQ-1010. */
async function untilFormed(dataPaths: readonly string[], signal: AbortSignal): Promise<void> {
  const endMs = performance.now() + FORMING_MS_MAX;
  for (const dataPath of dataPaths)
    while (!signal.aborted) {
      const status = CHECKS.safeParse((await askControl(dataPath, { verb: 'status' }, ANSWER_MS_MAX))?.body).data;
      if (status?.node.checks.some(({ name, isWell }) => name === 'cluster' && isWell) === true) break;
      if (performance.now() > endMs)
        throw new BrokerError('RMQ-1010', '(the nodes did not form a cluster in time)', { cure: `Read ${join(dataPath, 'server.log')}` });
      await delay(100);
    }
}

function bannerOf(folder: string, inputs: readonly SettingsInput[]): string {
  const rows = inputs.map((input) => {
    const { node, mqtt, kafka, amqp, rocketmq, http } = loadSettings(input).settings;
    return [
      node.id,
      ...[mqtt.tcp, kafka.tcp, amqp.tcp, rocketmq.name_server].map(({ port }) => `${HOST}:${port}`),
      `${http.tls.enabled ? 'https' : 'http'}://${HOST}:${http.port}`,
    ];
  });
  return [
    'Three nodes run as one broker.\n',
    columns(['NODE', 'MQTT', 'KAFKA', 'AMQP', 'ROCKETMQ', 'HTTP'], rows),
    `See the cluster   robust-ctl cluster status --data-path ${join(folder, 'n1')}`,
    `Sign in           robust-ctl dashboard --data-path ${join(folder, 'n1')}`,
    `Stop a node       robust-server stop ${join(folder, 'n2.toml')}`,
    `Start it again    robust-server start ${join(folder, 'n2.toml')}${inputs[1].assignments.length > 0 ? '  # with the same --set' : ''}`,
    '\nCtrl-C stops all nodes.\n',
  ].join('\n');
}
