import assert from 'node:assert/strict';
import { existsSync, readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { BrokerProcess } from '../harness/broker-process.js';

/*
  The broker that the fuzzers of AMQP, RocketMQ and the APIs send their input to. It must stay below a memory cap, and stay responsive.

    AMQP_FUZZ_FRAMES=5000000   how many mutated frames; ROCKETMQ_FUZZ_FRAMES likewise
    TEST_SEED                  repeats the choices; the order in which connections are served differs from run to run
*/

export const WHY_SKIPPED: string | false = existsSync('/proc/thread-self/schedstat')
  ? false
  : 'the kernel does not report the processor time of a thread';

const PROBE = fileURLToPath(new URL('./kafka/fuzz/hold-probe.js', import.meta.url));
const HELD_MS_MAX = 250;
const MEMORY_LOOK_MS = 50;
const PAGE_BYTES = 4096;

export interface FuzzLimits {
  readonly memoryBytesMax: number;
  /** The names of the threads that may not be held. */
  readonly threads: RegExp;
}

const PROTOCOL_LIMITS: FuzzLimits = { memoryBytesMax: 2 ** 30, threads: /shard/ };

export class Findings {
  readonly faults: string[] = [];
  /** Only those that the broker is known to have read. */
  mutatedFrames = 0;
  longestHold = { ms: 0, cause: 'nothing' };
  residentBytesMax = 0;
  readonly #errors: Record<string, number> = {};

  /** The broker has ended a channel, a link or a connection with this reply code or condition. */
  countError(error: string | number): void {
    this.#errors[error] = (this.#errors[error] ?? 0) + 1;
  }

  /** A long run shows its faults while it goes on. */
  report(fault: string): void {
    this.faults.push(fault);
    process.stderr.write(`${fault}\n`);
  }

  toString(): string {
    const hold = `longest hold ${this.longestHold.ms} ms, by ${this.longestHold.cause}`;
    const memory = `most memory ${Math.round(this.residentBytesMax / 2 ** 20)} MiB`;
    return `${this.mutatedFrames} mutated frames; ${hold}; ${memory}; ${JSON.stringify(this.#errors)}`;
  }
}

export class FuzzedBroker {
  readonly findings: Findings;
  /** The most memory since the last `judge`. */
  residentBytes = 0;
  readonly #broker: BrokerProcess;
  readonly #limits: FuzzLimits;

  /** @param runRound sends frames to a fresh broker until the findings count `end` of them. */
  static async runRounds(
    variable: string,
    settings: readonly string[],
    roundFrames: number,
    runRound: (broker: FuzzedBroker, end: number) => Promise<void>,
  ): Promise<Findings> {
    const frames = Number(process.env[variable] ?? 5000);
    const findings = new Findings();
    do {
      const end = Math.min(frames, findings.mutatedFrames + roundFrames);
      await FuzzedBroker.run(findings, settings, PROTOCOL_LIMITS, (fuzzed) => runRound(fuzzed, end));
      if (findings.mutatedFrames < frames) process.stderr.write(`${findings}\n`);
    } while (findings.mutatedFrames < frames);
    return findings;
  }

  static async run(
    findings: Findings,
    settings: readonly string[],
    limits: FuzzLimits,
    use: (broker: FuzzedBroker) => Promise<void>,
  ): Promise<void> {
    const fuzzed = new FuzzedBroker(findings, settings, limits);
    let timer: NodeJS.Timeout | undefined;
    try {
      await fuzzed.#broker.start();
      timer = setInterval(() => fuzzed.lookAtMemory(), MEMORY_LOOK_MS);
      await use(fuzzed);
    } finally {
      clearInterval(timer);
      await fuzzed.#broker.dispose();
    }
  }

  private constructor(findings: Findings, settings: readonly string[], limits: FuzzLimits) {
    this.#limits = limits;
    this.findings = findings;
    this.#broker = new BrokerProcess({
      // Default off: the memory limit only sizes the buffers here. Shedding would hide a broker that exceeds it.
      settings: ['runtime.shards=3', 'mqtt.overload.enabled=false', ...settings, `mqtt.overload.memory_max=${limits.memoryBytesMax}`],
      environment: { NODE_OPTIONS: `--import ${JSON.stringify(PROBE)}` },
      // As users run it. With --single-threaded-gc, the probe would charge a shard for work that other threads normally do.
      nodeFlags: [],
    });
  }

  /** Call it before the first `judge`, which empties the log that names the ports. */
  portOf(listener: string): number {
    return this.#broker.portOf(listener);
  }

  /** Holds count from now on. Before, threads were loading their code. */
  beginJudging(): void {
    const { stderr } = this.#broker;
    assert.equal(stderr.filter((line) => /^held 0 .*shard/.test(line)).length, 3, `each shard has a probe: ${stderr}`);
    stderr.length = 0;
  }

  /** Notes what the broker has reported since the last call. */
  judge(cause: string): void {
    const { findings } = this;
    const { stderr, log } = this.#broker;
    for (const line of stderr.splice(0)) {
      const [, ms, thread] = /^held (\d+) (.*)$/.exec(line) ?? [];
      if (ms === undefined) findings.report(`${line} after ${cause}`);
      else if (this.#limits.threads.test(thread)) {
        if (Number(ms) > findings.longestHold.ms) findings.longestHold = { ms: Number(ms), cause };
        if (Number(ms) >= HELD_MS_MAX) findings.report(`${thread} was held for ${ms} ms by ${cause}`);
      }
    }
    for (const line of log.splice(0)) {
      if (line.level === 'error' || line.level === 'fatal') findings.report(`${JSON.stringify(line).slice(0, 1500)} after ${cause}`);
    }
    if (this.residentBytes > this.#limits.memoryBytesMax) findings.report(`the broker took ${this.residentBytes} bytes with ${cause}`);
    findings.residentBytesMax = Math.max(findings.residentBytesMax, this.residentBytes);
    this.residentBytes = 0;
  }

  /** A broker that is beyond the cap is ended, as its container would end it. */
  lookAtMemory(): number {
    const path = `/proc/${this.#broker.pid}/statm`;
    const [, resident, shared] = existsSync(path) ? readFileSync(path, 'latin1').split(' ').map(Number) : [0, 0, 0];
    const bytes = (resident - shared) * PAGE_BYTES;
    this.residentBytes = Math.max(this.residentBytes, bytes);
    if (bytes > this.#limits.memoryBytesMax) void this.#broker.kill();
    return bytes;
  }
}
