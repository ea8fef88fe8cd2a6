import { type Command, Option } from 'commander';
import { STAMP_BYTES } from '../confirmed/plan.js';
import { addRunOptions, type RunFlags } from '../confirmed/run-options.js';
import { countOf, hostOf, passwordIn, sizeOf } from '../flags.js';
import type { RocketMqPlan, RocketMqRequest } from './run-rocketmq.js';

interface Flags extends RunFlags, Omit<RocketMqPlan, 'pid' | 'durationMs' | 'warmupMs' | 'drainMsMax' | 'topic'> {
  readonly host: string;
  readonly port: number;
  readonly topic?: string;
  readonly accessKey?: string;
  /** The key that the file has. */
  readonly secretKeyFile?: string;
}

const EXAMPLES = `
Examples:
  $ robust-bench rocketmq                                one producer with 64 sends in flight, and one consumer that pulls
  $ robust-bench rocketmq --pop --rate 5000              latency of pops at a given rate
  $ robust-bench rocketmq --consumers 0 --topic orders   fills an existing topic
  $ robust-bench rocketmq --producers 0 --topic orders   reads it from its start`;

function faultOf({ producers, consumers, topic, size, window, accessKey, secretKeyFile }: Flags): string {
  if (producers + consumers === 0) return 'there are neither producers nor consumers';
  if (producers === 0 && topic === undefined) return 'consumers without producers need --topic';
  if ((accessKey === undefined) !== (secretKeyFile === undefined)) return '--access-key and --secret-key-file must be used together';
  if (size < STAMP_BYTES) return `--size must be at least ${STAMP_BYTES}`;
  return producers * window * size > 2 ** 31 ? 'more than 2 GiB would be unconfirmed; lower --window or --size' : '';
}

/** `robust-bench rocketmq`. */
export function addRocketMq(program: Command, onRequest: (request: RocketMqRequest) => Promise<void>): Command {
  const command = program
    .command('rocketmq')
    .description('load one RocketMQ broker: producers and consumers of the remoting protocol, over plain TCP')
    .option('--host <host>', 'name server', hostOf, '127.0.0.1')
    .option('--port <port>', 'its port', countOf(1, 65_535), 9876)
    .option('--cluster <name>', 'cluster on whose first broker the topic is created', 'DefaultCluster')
    .option('--topic <name>', 'an existing topic (default: one of its own, which is deleted at the end)')
    .addOption(new Option('--queues <n>', 'queues of its own topic').argParser(countOf(1, 1024)).default(8).conflicts('topic'))
    .option('--producers <n>', 'connections that send', countOf(0, 10_000), 1)
    .option('--consumers <n>', 'connections that consume, in one group', countOf(0, 10_000), 1)
    .option('--pop', 'consumers pop and acknowledge instead of pulling', false)
    .option('--size <bytes>', 'size of a body; at least 16', sizeOf, 1024)
    .option('--rate <n>', 'messages per second over all producers; 0: as fast as it goes', countOf(0, 100_000_000), 0)
    .option('--window <n>', 'sends of a producer that are not answered yet', countOf(1, 10_000), 64)
    .option('--access-key <name>', 'for brokers that ask')
    .option('--secret-key-file <file>', 'file with the secret key in its first line', passwordIn);
  return addRunOptions(command)
    .addHelpText('after', EXAMPLES)
    .action(async () => {
      const flags = command.opts<Flags>();
      const fault = faultOf(flags);
      if (fault !== '') command.error(`error: ${fault}`, { exitCode: 2 });
      const { host, port, accessKey, secretKeyFile = '', topic = '', pid = 0, duration, warmup, drain, output, ...rest } = flags;
      await onRequest({
        nameServer: { host, port, login: accessKey === undefined ? null : { userName: accessKey, password: secretKeyFile } },
        plan: { ...rest, topic, pid, durationMs: duration, warmupMs: warmup, drainMsMax: drain },
        output,
      });
    });
}
