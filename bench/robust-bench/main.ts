import { CommanderError } from 'commander';
import { KafkaCallFailure } from '../../src/clients/kafka/kafka-calls.js';
import { RemotingFailure } from '../../src/clients/rocketmq/remoting-calls.js';
import { runAmqp } from './amqp/run-amqp.js';
import { runCompare } from './compare/run-compare.js';
import { runKafka } from './kafka/run-kafka.js';
import { createProgram } from './program.js';
import { runRocketMq } from './rocketmq/run-rocketmq.js';
import { LoadFailure } from './run-load.js';
import { runSeries, type Screen } from './run-series.js';
import { runSleepers } from './sleepers/run-sleepers.js';

/* Entry of robust-bench: results to standard output, words to standard error, and an exit code that a script can use. */

const EXIT = { sound: 0, unsound: 1, usage: 2, unreachable: 3, refused: 4, interrupted: 130 } as const;

const interrupt = new AbortController();
process.once('SIGINT', () => interrupt.abort(new Error('interrupted')));

const screen: Screen = {
  out: (text) => process.stdout.write(`${text}\n`),
  live: process.stderr.isTTY ? (line) => process.stderr.write(`${line}\n`) : null,
};

async function run(): Promise<void> {
  const program = createProgram(
    async (request) => {
      process.exitCode = (await runSeries(request, screen, interrupt.signal)) ? EXIT.sound : EXIT.unsound;
    },
    async (request) => {
      process.exitCode = (await runKafka(request, screen, interrupt.signal)) ? EXIT.sound : EXIT.unsound;
    },
    async (request) => {
      process.exitCode = (await runAmqp(request, screen, interrupt.signal)) ? EXIT.sound : EXIT.unsound;
    },
    async (request) => {
      process.exitCode = (await runRocketMq(request, screen, interrupt.signal)) ? EXIT.sound : EXIT.unsound;
    },
    async (request) => {
      process.exitCode = (await runSleepers(request, screen, interrupt.signal)) ? EXIT.sound : EXIT.unsound;
    },
    async (request) => {
      process.exitCode = (await runCompare(request, screen, interrupt.signal)) ? EXIT.sound : EXIT.unsound;
    },
  );
  await program.parseAsync();
}

run().catch((error: unknown) => {
  process.exitCode = exitCodeOf(error);
});

function exitCodeOf(error: unknown): number {
  if (error instanceof CommanderError) return error.exitCode; // It has written its own words.
  process.stderr.write(`robust-bench: ${error instanceof Error ? error.message : String(error)}\n`);
  if (interrupt.signal.aborted) return EXIT.interrupted;
  if (error instanceof LoadFailure || error instanceof KafkaCallFailure || error instanceof RemotingFailure) return EXIT[error.kind];
  return EXIT.unsound;
}
