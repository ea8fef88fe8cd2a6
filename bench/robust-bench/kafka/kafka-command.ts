import { type Command, InvalidArgumentError, Option } from 'commander';
import { countOf, durationOf, endpointOf, processOf, sizeOf } from '../flags.js';
import type { Endpoint } from '../load-plan.js';
import { CONNECTIONS_MAX, faultOfKafkaPlan, type KafkaPlan } from './kafka-plan.js';
import type { KafkaRequest } from './run-kafka.js';

interface Flags extends Omit<KafkaPlan, 'acks' | 'pid' | 'durationMs' | 'warmupMs' | 'drainMsMax' | 'topic'> {
  readonly topic?: string;
  readonly acks: 'all' | '0' | '1';
  readonly pid?: number;
  readonly against?: Endpoint;
  readonly againstPid?: number;
  readonly rounds?: number;
  readonly duration: number;
  readonly warmup: number;
  readonly drain: number;
  readonly output: 'table' | 'json';
}

const ACKS = { all: -1, '0': 0, '1': 1 } as const;

const ROUNDS_WHEN_COMPARING = 3;

const EXAMPLES = `
Examples:
  $ robust-bench kafka                                       50 producers, one record a request
  $ robust-bench kafka --consumers 4 --rate 20000            both ways at once, latency at a given rate
  $ robust-bench kafka --producers 4 --batch 500 --size 1KiB --acks 1
  $ robust-bench kafka --against 127.0.0.1:9192              the same load on two brokers in turn
  $ robust-bench kafka --producers 0 --consumers 4 --topic mqtt   reads what a topic has`;

/** `robust-bench kafka`. */
export function addKafka(program: Command, onRequest: (request: KafkaRequest) => Promise<void>): Command {
  const command = program.command('kafka').description('load a Kafka broker: producers and consumers, over plain TCP and without a login');
  command
    .option('--host <host>', 'a broker of the cluster', '127.0.0.1')
    .option('--port <port>', 'its port', countOf(1, 65_535), 9092)
    .option('--topic <name>', 'an existing topic (default: one of its own, which is deleted at the end)')
    .option('--partitions <n>', 'of its own topic', countOf(1, 10_000), 16)
    .option('--producers <n>', 'connections that send, each to one partition', countOf(0, CONNECTIONS_MAX), 50)
    .option('--consumers <n>', 'connections that read; they share the partitions', countOf(0, CONNECTIONS_MAX), 0)
    .option('--size <bytes>', 'value of a record; at least 16', sizeOf, 128)
    .option('--batch <n>', 'records in a request', countOf(1, 100_000), 1)
    .addOption(new Option('--acks <which>', 'what is acknowledged').choices(['all', '1', '0']).default('all'))
    .option('--rate <n>', 'records per second over all producers; 0: as fast as it goes', countOf(0, 100_000_000), 0)
    .option('--window <n>', 'requests of a producer that have no answer yet', countOf(1, 1000), 5)
    .addOption(new Option('--duration <time>', 'measured time').argParser(durationOf(100, 1_800_000)).default(10_000, '10s'))
    .addOption(new Option('--warmup <time>', 'load before measuring begins').argParser(durationOf(0, 600_000)).default(1000, '1s'))
    .addOption(
      new Option('--drain <time>', 'how long the rest may take to arrive').argParser(durationOf(0, 600_000)).default(30_000, '30s'),
    )
    .option('--pid <pid>', "broker's process, to report its CPU", processOf)
    .option('--against <host:port>', 'run the same load on a second broker, in turn', addressOf)
    .option('--against-pid <pid>', "the second broker's process", processOf)
    .option('--rounds <n>', `repeat and report medians (default: 1, with --against ${ROUNDS_WHEN_COMPARING})`, countOf(1, 100))
    .addOption(new Option('-o, --output <form>', 'form of the report, on standard output').choices(['table', 'json']).default('table'))
    .addHelpText('after', EXAMPLES)
    .action(async () => {
      const {
        acks,
        pid = 0,
        duration,
        warmup,
        drain,
        output,
        topic = '',
        against,
        againstPid = 0,
        rounds,
        ...rest
      } = command.opts<Flags>();
      const plan: KafkaPlan = { ...rest, topic, pid, acks: ACKS[acks], durationMs: duration, warmupMs: warmup, drainMsMax: drain };
      const fault = faultOfKafkaPlan(plan);
      if (fault !== '') command.error(`error: ${fault}`, { exitCode: 2 });
      if (against === undefined && againstPid !== 0) command.error('error: --against-pid needs --against', { exitCode: 2 });
      await onRequest({
        plan,
        against: against === undefined ? null : { host: against.host, port: against.port, pid: againstPid },
        rounds: rounds ?? (against === undefined ? 1 : ROUNDS_WHEN_COMPARING),
        output,
      });
    });
  return command;
}

function addressOf(text: string): Endpoint {
  if (text.includes('://')) throw new InvalidArgumentError('Give host:port.');
  return endpointOf(text);
}
