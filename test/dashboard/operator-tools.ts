import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { isDeepStrictEqual, promisify } from 'node:util';
import type { Question } from '../../src/admin/questions/question.js';
import type { BrokerProcess } from '../harness/broker-process.js';

const CTL = fileURLToPath(new URL('../../src/ctl.js', import.meta.url));
const LOOK_MS = 200;
const WAIT_MS_MAX = 60_000;

/** Waits until a reading has the expected value, and fails with the difference otherwise. */
export async function settlesAt<Value>(read: () => Promise<Value>, expected: Value): Promise<void> {
  const endMs = performance.now() + WAIT_MS_MAX;
  let value = await read();
  while (!isDeepStrictEqual(value, expected) && performance.now() < endMs) value = await delay(LOOK_MS).then(read);
  assert.deepEqual(value, expected);
}

/** The HTTP API, the metrics and `robust-ctl` of one broker. */
export class OperatorTools {
  readonly #broker: BrokerProcess;
  readonly #origin: string;

  constructor(broker: BrokerProcess) {
    this.#broker = broker;
    this.#origin = new URL(broker.log.find(({ url }) => url?.startsWith('http:'))?.url ?? '').origin;
  }

  async api<Answer extends object>({ http, answers }: Question<object, Answer>, query: Record<string, string> = {}): Promise<Answer> {
    const token = readFileSync(join(this.#broker.dataPath, 'secrets/http-token'), 'utf8').trim();
    const url = `${this.#origin}/api/v1${http?.path}?${new URLSearchParams(query)}`;
    return answers.parse(await (await fetch(url, { headers: { authorization: `Bearer ${token}` } })).json());
  }

  /** Sums the series that have all these labels. */
  async metric(name: string, labels: Record<string, string> = {}): Promise<number> {
    const lines = (await (await fetch(`${this.#origin}/metrics`)).text()).split('\n');
    return lines
      .filter((line) => line.split(/[{ ]/, 1)[0] === `robustmq_${name}`)
      .filter((line) => Object.entries(labels).every(([label, value]) => line.includes(`${label}="${value}"`)))
      .reduce((sum, line) => sum + Number(line.split(' ').at(-1)), 0);
  }

  ctl(command: string): Promise<{ readonly stdout: string; readonly stderr: string }> {
    return promisify(execFile)(process.execPath, [CTL, ...command.split(' '), '--data-path', this.#broker.dataPath]);
  }

  /** Asks over the control socket, which is cheaper than a command. */
  async ask<Answer extends object>({ name, answers }: Question<object, Answer>, ask: object = {}): Promise<Answer> {
    return answers.parse(await this.#broker.ask({ verb: 'ask', question: name, ask }));
  }
}
