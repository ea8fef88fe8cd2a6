import { type Command, Option } from 'commander';
import { durationOf, processOf } from '../flags.js';

export interface RunFlags {
  readonly pid?: number;
  readonly duration: number;
  readonly warmup: number;
  readonly drain: number;
  readonly output: 'table' | 'json';
}

export function addRunOptions(command: Command): Command {
  return command
    .addOption(new Option('--duration <time>', 'measured time').argParser(durationOf(100, 1_800_000)).default(10_000, '10s'))
    .addOption(new Option('--warmup <time>', 'load before measuring begins').argParser(durationOf(0, 600_000)).default(1000, '1s'))
    .addOption(
      new Option('--drain <time>', 'how long the rest may take to arrive').argParser(durationOf(0, 600_000)).default(60_000, '60s'),
    )
    .option('--pid <pid>', "broker's process, to report its CPU and memory", processOf)
    .addOption(new Option('-o, --output <form>', 'form of the report, on standard output').choices(['table', 'json']).default('table'));
}
