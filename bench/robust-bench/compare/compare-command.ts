import { accessSync, constants, existsSync, statSync } from 'node:fs';
import { dirname } from 'node:path';
import { Argument, type Command, InvalidArgumentError, Option } from 'commander';
import { PRODUCT_VERSION } from '../../../src/base/version.js';
import { certificatesOf, countOf, durationOf, passwordIn, processOf, shardCountsOf } from '../flags.js';
import { DEFAULT_PORTS, FLEET_LOADS, fleetFieldsOf, schemeOf } from '../fleet-loads.js';
import { CLIENTS_MAX, faultOfPlan, planOfScenario } from '../load-plan.js';
import { type Listeners, listenersOf, SCHEMES } from './listeners.js';
import type { ComparedLoad, CompareRequest, Contender } from './run-compare.js';

const OUR_LISTENERS = `127.0.0.1:${SCHEMES.map((scheme) => DEFAULT_PORTS[scheme]).join(',')}`;
/** The default ports of bench/peers/flashmq.sh. */
const PEER_LISTENERS = '127.0.0.1:21883,21884,21885,21886';
const WARMUP_MS = 3_000;
/** A broker that has just started must still compile its code, and each shard compiles its own. */
const WARMUP_MS_PER_SHARD = 1_000;
const NAME_LENGTH_MAX = 48;

interface Flags {
  readonly broker: Listeners;
  readonly pid?: number;
  readonly name?: string;
  readonly shards?: number[];
  readonly peer: Listeners;
  readonly peerPid?: number;
  readonly peerName: string;
  readonly rounds: number;
  readonly duration: number;
  readonly warmup?: number;
  readonly devices?: number;
  readonly threads: number;
  readonly ca?: string;
  readonly insecure?: boolean;
  readonly username?: string;
  /** The password that --password-file has read. */
  readonly passwordFile?: string;
  readonly output: 'table' | 'json';
  readonly json?: string;
  readonly markdown?: string;
  readonly svg?: string;
}

const EXAMPLES = `
Loads: ${Object.keys(FLEET_LOADS).join(', ')}

Examples:
  $ robust-bench compare --shards 1,3 --peer-name FlashMQ --svg fleet.svg     all loads, with a fresh RobustMQ for each run
  $ robust-bench compare gateways tls --peer 127.0.0.1:2883,2884              a running RobustMQ, and a peer with TCP and TLS`;

/** Adds `robust-bench compare`. */
export function addCompare(program: Command, onRequest: (request: CompareRequest) => Promise<void>): Command {
  const command = program.command('compare').description('run the fleet loads on RobustMQ and on another MQTT broker in turn');
  const listeners = (flags: string, description: string, byDefault: string): Option =>
    new Option(flags, description).argParser(listenersOf).default(listenersOf(byDefault), byDefault);
  command
    .addArgument(new Argument('[loads...]', 'the fleet loads to run (default: all)'))
    .addOption(
      listeners('--peer <host:ports>', "the peer's ports for TCP, TLS, WebSocket and WSS; leave out those it lacks", PEER_LISTENERS),
    )
    .option('--peer-pid <pid>', "the peer's process, to report its CPU time", processOf)
    .option('--peer-name <text>', "the peer's name and version in the report", nameOf, 'peer')
    .addOption(listeners('--broker <host:ports>', 'the ports of the running RobustMQ, in the same order', OUR_LISTENERS))
    .option('--pid <pid>', 'its process, to report its CPU time', processOf)
    .option('--name <text>', 'its name and version in the report (default: RobustMQ, and with --shards its version)', nameOf)
    .addOption(
      new Option('--shards <counts>', 'start a temporary RobustMQ for each run instead, with these shard counts, such as 1,3')
        .argParser(shardCountsOf)
        .conflicts(['broker', 'pid']),
    )
    .option('--rounds <n>', 'runs of each load on each broker; the report has their medians', countOf(1, 100), 3)
    .addOption(new Option('--duration <time>', 'measured time of a run').argParser(durationOf(100, 1_800_000)).default(2_000, '2s'))
    .option(
      '--warmup <time>',
      'load before measuring begins (default: 3s, and 1s more for each shard of a fresh broker)',
      durationOf(0, 600_000),
    )
    .option('--devices <n>', 'devices or gateways of every load, instead of its own number', countOf(1, CLIENTS_MAX))
    .option('--threads <n>', 'threads of the generator', countOf(1, 64), 1)
    .option('--ca <file>', 'PEM file of the authorities to trust; without it, certificates on loopback are not verified', certificatesOf)
    .option('--insecure', 'accept any certificate')
    .option('--username <name>', 'user name for the running brokers')
    .option('--password-file <file>', 'file with the password in its first line', passwordIn)
    .addOption(new Option('-o, --output <form>', 'form of the report, on standard output').choices(['table', 'json']).default('table'))
    .option('--json <file>', 'also write the results of all rounds as JSON', writableFileOf)
    .option('--markdown <file>', 'also write the table as Markdown', writableFileOf)
    .option('--svg <file>', 'also draw the ratios as a bar chart', writableFileOf)
    .addHelpText('after', EXAMPLES)
    .action(async (names: string[]) => {
      const flags = command.opts<Flags>();
      const refuse = (fault: string): never => command.error(`error: ${fault}`, { exitCode: 2 });
      const known = Object.keys(FLEET_LOADS);
      for (const name of names) if (!known.includes(name)) refuse(`there is no load "${name}"; the loads are ${known.join(', ')}`);
      const loads = [...new Set(names.length === 0 ? known : names)].map((name) => loadOf(name, flags));
      for (const { name, plan } of loads) if (faultOfPlan(plan) !== '') refuse(`${name}: ${faultOfPlan(plan)}`);
      await onRequest(requestOf(loads, flags));
    });
  return command;
}

function loadOf(name: string, flags: Flags): ComparedLoad {
  const load = { ...FLEET_LOADS[name], devices: flags.devices ?? FLEET_LOADS[name].devices };
  const plan = planOfScenario('fleet', {
    ...fleetFieldsOf(name, load),
    qos: load.qos,
    version: load.version,
    window: load.window,
    rate: load.rate,
    durationMs: flags.duration,
    threads: flags.threads,
  });
  return { name, scheme: schemeOf(load), plan };
}

function requestOf(loads: readonly ComparedLoad[], flags: Flags): CompareRequest {
  const running = (name: string, listeners: Listeners, pid = 0): Contender => ({
    kind: 'running',
    name,
    warmupMs: flags.warmup ?? WARMUP_MS,
    listeners,
    pid,
  });
  const started = (shards: number): Contender => ({
    kind: 'started',
    name: flags.name ?? `RobustMQ ${PRODUCT_VERSION}`,
    warmupMs: flags.warmup ?? WARMUP_MS + shards * WARMUP_MS_PER_SHARD,
    shards,
  });
  return {
    loads,
    peer: running(flags.peerName, flags.peer, flags.peerPid),
    ours:
      flags.shards === undefined ? [running(flags.name ?? 'RobustMQ', flags.broker, flags.pid)] : [...new Set(flags.shards)].map(started),
    rounds: flags.rounds,
    access: { ca: flags.ca, isInsecure: flags.insecure === true, username: flags.username ?? '', password: flags.passwordFile ?? '' },
    output: flags.output,
    files: { json: flags.json, markdown: flags.markdown, svg: flags.svg },
  };
}

function nameOf(text: string): string {
  if (text.trim() === '' || text.length > NAME_LENGTH_MAX || /[\p{Cc}\p{Noncharacter_Code_Point}]/u.test(text))
    throw new InvalidArgumentError(`Give one line of 1 to ${NAME_LENGTH_MAX} characters.`);
  return text;
}

/** A comparison takes many minutes, so a path that cannot be written is refused before it begins. */
function writableFileOf(path: string): string {
  if (path === '' || path.endsWith('/') || (existsSync(path) && statSync(path).isDirectory()))
    throw new InvalidArgumentError('Give the path of a file, not of a directory.');
  try {
    accessSync(existsSync(path) ? path : `${dirname(path)}/`, constants.W_OK);
  } catch {
    throw new InvalidArgumentError('The file cannot be written. Check that its directory exists and is writable.');
  }
  return path;
}
