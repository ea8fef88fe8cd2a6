import { type Command, InvalidArgumentError, Option } from 'commander';
import type { RunFlags } from '../confirmed/run-options.js';
import { addRunOptions } from '../confirmed/run-options.js';
import { countOf, sizeOf } from '../flags.js';
import type { AmqpAddress } from './amqp-link.js';
import { type AmqpPlan, faultOfAmqpPlan } from './amqp-plan.js';
import type { AmqpRequest } from './run-amqp.js';

interface Flags extends Omit<AmqpPlan, 'pid' | 'durationMs' | 'warmupMs' | 'drainMsMax' | 'queue'>, RunFlags {
  readonly url: AmqpAddress;
  readonly queue?: string;
}

const DEFAULT_URL = 'amqp://guest:guest@127.0.0.1:5672';
const CONNECTIONS_MAX = 60_000;

const EXAMPLES = `
Examples:
  $ robust-bench amqp                                        one producer and one consumer on a classic queue
  $ robust-bench amqp --queue-type quorum --rate 5000        latency at a given rate
  $ robust-bench amqp --consumers 0 --queue backlog          fills a queue, and keeps it
  $ robust-bench amqp --producers 0 --queue backlog          reads what a queue has
  $ robust-bench amqp --idle 10000 --pid 4711                memory of connections with a queue each`;

function addressOf(text: string): AmqpAddress {
  const url = URL.canParse(text) ? new URL(text) : null;
  if (url?.protocol !== 'amqp:' || url.hostname === '' || /%(?![0-7][\da-f])/i.test(text))
    throw new InvalidArgumentError(`It must be a URL such as ${DEFAULT_URL}/vhost.`);
  return {
    host: url.hostname.replace(/^\[|\]$/g, ''),
    port: Number(url.port || 5672),
    user: decodeURIComponent(url.username) || 'guest',
    password: url.username === '' ? 'guest' : decodeURIComponent(url.password),
    vhost: decodeURIComponent(url.pathname.slice(1)) || '/',
  };
}

function queueNameOf(text: string): string {
  if (text === '' || Buffer.byteLength(text) > 255) throw new InvalidArgumentError('It must have 1 to 255 bytes.');
  return text;
}

/** `robust-bench amqp`. */
export function addAmqp(program: Command, onRequest: (request: AmqpRequest) => Promise<void>): Command {
  const command = program.command('amqp').description('load an AMQP 0-9-1 broker: producers with confirms and consumers, over plain TCP');
  command
    .addOption(new Option('--url <url>', 'broker, user and virtual host').argParser(addressOf).default(addressOf(DEFAULT_URL), DEFAULT_URL))
    .option('--queue <name>', 'a durable queue that is kept (default: queues of its own, which are deleted at the end)', queueNameOf)
    .option('--queues <n>', 'number of its own queues; producers and consumers are spread over them', countOf(1, 10_000), 1)
    .addOption(new Option('--queue-type <type>', 'type of the queues').choices(['classic', 'quorum']).default('classic'))
    .option('--producers <n>', 'connections that publish', countOf(0, CONNECTIONS_MAX), 1)
    .option('--consumers <n>', 'connections that consume', countOf(0, CONNECTIONS_MAX), 1)
    .option('--idle <n>', 'further connections that only declare an exclusive queue', countOf(0, CONNECTIONS_MAX), 0)
    .option('--size <bytes>', 'size of a body; at least 16', sizeOf, 1024)
    .option('--transient', 'publish with delivery mode 1 instead of 2', false)
    .option('--rate <n>', 'messages per second over all producers; 0: as fast as it goes', countOf(0, 100_000_000), 0)
    .option('--window <n>', 'unconfirmed messages of a producer', countOf(1, 100_000), 500)
    .option('--prefetch <n>', 'unacknowledged messages of a consumer; 0: no limit', countOf(0, 65_535), 200);
  addRunOptions(command)
    .addHelpText('after', EXAMPLES)
    .action(async () => {
      const { url, pid = 0, duration, warmup, drain, output, queue = '', ...rest } = command.opts<Flags>();
      const plan: AmqpPlan = { ...rest, queue, pid, durationMs: duration, warmupMs: warmup, drainMsMax: drain };
      const fault = faultOfAmqpPlan(plan);
      if (fault !== '') command.error(`error: ${fault}`, { exitCode: 2 });
      await onRequest({ address: url, plan, output });
    });
  return command;
}
