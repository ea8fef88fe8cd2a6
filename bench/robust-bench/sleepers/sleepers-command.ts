import { type Command, InvalidArgumentError, Option } from 'commander';
import { matchesFilter } from '../../../src/base/filter-match.js';
import { addressesOf, countOf, durationOf, hostOf, processOf, sizeOf, versionOf } from '../flags.js';
import type { SleepersRequest } from './run-sleepers.js';
import { fill, PAYLOAD_BYTES_MIN, PHASES, type Phase, type SleepersPlan } from './sleepers-plan.js';

/** One source address has about 28,000 ports, and a closed connection may keep its port for a minute. */
const DEVICES_PER_ADDRESS = 10_000;
const LOOPBACK_SPREAD = '127.0.0.2-254';
const FILTER_DEFAULT = 'devices/{}/commands/#';

interface Flags extends Omit<SleepersPlan, 'filters' | 'timeoutMs' | 'lingerMs' | 'sourceAddresses'> {
  readonly filter?: string[];
  readonly timeout: number;
  readonly linger: number;
  readonly sourceAddresses?: string[];
  readonly pid?: number;
  readonly output: 'table' | 'json';
}

const EXAMPLES = `
In patterns, {} stands for the number of the device, from 0 on. Give every phase the same options.

Examples:
  $ robust-bench mqtt sleepers --devices 50000 --phases create,send,wake,remove
  $ robust-bench mqtt sleepers --devices 1000000 --state-topic 'devices/{}/state' --phases create,send
  $ robust-bench mqtt sleepers --devices 1000000 --phases wake
  $ robust-bench mqtt sleepers --devices 20000 --phases hold --pid 4711`;

function phasesOf(text: string): Phase[] {
  const names = text.split(',');
  const phases = PHASES.filter((phase) => names.includes(phase));
  if (phases.length !== names.length) throw new InvalidArgumentError(`Give some of ${PHASES.join(',')}.`);
  return phases;
}

function shareOf(text: string): number {
  const share = text.endsWith('%') ? Number(text.slice(0, -1)) / 100 : Number(text);
  if (!(share > 0 && share <= 1)) throw new InvalidArgumentError('Give a share such as 0.01 or 1%.');
  return share;
}

function faultOf({
  phases,
  clientId,
  commandTopic,
  stateTopic,
  filters,
  size,
  username,
  password,
  senderUsername,
  senderPassword,
}: SleepersPlan): string {
  const isReceived = (topic: string): boolean => filters.some((filter) => matchesFilter(fill(filter, 0), fill(topic, 0)));
  if (!clientId.includes('{}') || !commandTopic.includes('{}')) return '--client-id and --command-topic must contain {}';
  if (/[+#]/.test(commandTopic + stateTopic)) return '--command-topic and --state-topic must not contain wildcards';
  if (phases.includes('retain') && !stateTopic.includes('{}')) return 'the phase retain needs a --state-topic that contains {}';
  if (!isReceived(commandTopic)) return 'no --filter matches --command-topic';
  if (stateTopic !== '' && isReceived(stateTopic)) return 'a --filter matches --state-topic, so devices would get more than their commands';
  if ((password !== '' && username === '') || (senderPassword !== '' && senderUsername === '')) return 'a password needs a user name';
  return size < PAYLOAD_BYTES_MIN ? `--size must be at least ${PAYLOAD_BYTES_MIN}` : '';
}

/** `robust-bench mqtt sleepers`. */
export function addSleepers(mqtt: Command, onRequest: (request: SleepersRequest) => Promise<void>): void {
  const command = mqtt
    .command('sleepers')
    .description('devices with persistent sessions sleep, get commands, and wake to fetch them')
    .option('--host <host>', 'broker to load, over plain TCP', hostOf, '127.0.0.1')
    .option('--port <port>', 'its port', countOf(1, 65_535), 1883)
    .addOption(new Option('--version <version>', 'MQTT version: 3 or 5').argParser(versionOf).default(4, '3'))
    .addOption(
      new Option('--phases <list>', `some of ${PHASES.join(',')}`)
        .argParser(phasesOf)
        .default(['create', 'send', 'wake'], 'create,send,wake'),
    )
    .option('--devices <n>', 'size of the fleet', countOf(1, 100_000_000), 10_000)
    .option('--client-id <pattern>', 'client identifier of a device', 'sleeper-{}')
    .option('--filter <pattern...>', `topic filters of a device (default: "${FILTER_DEFAULT}")`)
    .option('--username <pattern>', 'user name of a device', '')
    .option('--password <pattern>', 'password of a device', '')
    .option('--sender-username <name>', 'user name of the client that sends the commands', '')
    .option('--sender-password <password>', 'its password', '')
    .option('--state-topic <pattern>', 'each device retains a state on this topic', '')
    .option('--command-topic <pattern>', 'topic of the commands for a device', 'devices/{}/commands/run')
    .option('--share <share>', 'share of the devices that get commands and wake', shareOf, 0.01)
    .option('--commands <n>', 'commands for each of them', countOf(1, 1_000_000), 3)
    .option('--seed <n>', 'chooses those devices', countOf(0, 2 ** 31 - 1), 1)
    .option('--size <bytes>', 'payload size of states and commands', sizeOf, 100)
    .option('--concurrency <n>', 'devices that are connected at a time', countOf(1, 10_000), 200)
    .option('--window <n>', 'commands in flight', countOf(1, 65_535), 200)
    .addOption(
      new Option('--timeout <time>', 'longest wait for an answer, or for the commands of a device')
        .argParser(durationOf(100, 600_000))
        .default(20_000, '20s'),
    )
    .addOption(
      new Option('--linger <time>', 'how long a woken device listens for duplicates').argParser(durationOf(0, 600_000)).default(20, '20ms'),
    )
    .option(
      '--source-addresses <list>',
      `local addresses to connect from (default for a large fleet on loopback: ${LOOPBACK_SPREAD})`,
      addressesOf,
    )
    .option('--pid <pid>', "broker's process, to report how its memory grows in each phase", processOf)
    .addOption(new Option('-o, --output <form>', 'form of the report, on standard output').choices(['table', 'json']).default('table'))
    .addHelpText('after', EXAMPLES);
  command.action(async () => {
    const { filter = [FILTER_DEFAULT], timeout, linger, sourceAddresses, pid, output, ...rest } = command.opts<Flags>();
    const isLoopback = rest.host.startsWith('127.') || rest.host === 'localhost';
    const spread = isLoopback && rest.devices > DEVICES_PER_ADDRESS ? addressesOf(LOOPBACK_SPREAD) : [];
    const plan: SleepersPlan = {
      ...rest,
      filters: filter,
      timeoutMs: timeout,
      lingerMs: linger,
      sourceAddresses: sourceAddresses ?? spread,
    };
    const fault = faultOf(plan);
    if (fault !== '') command.error(`error: ${fault}`, { exitCode: 2 });
    await onRequest({ plan, pid: pid ?? null, output });
  });
}
