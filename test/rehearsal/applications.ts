import assert from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { appendFileSync, closeSync, openSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { ROOT } from '../source-files.js';
import { Account } from './ledger.js';
import type { Machine } from './machine.js';
import { PASSWORD, type Site } from './site.js';
import { runProgram } from './waiting.js';

const SOURCES = join(ROOT, 'test/rehearsal/clients');
const { CLIENTS_PYTHON = '', ROCKETMQ_JARS = '' } = process.env;
const LIGHT_JAVA = ['-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC'];

const children = new Set<ChildProcess>();
process.once('exit', () => {
  for (const child of children) child.kill('SIGKILL');
});

/**
 * A program in `clients`, which consumes the readings. It prints `ready` once it cannot miss any, and `got ID` for each. A Kafka consumer
 * adds the partition and offset.
 */
export class Application {
  readonly account: Account;
  /** Counts each stored record once, however often it was delivered. */
  readonly records = new Account('the log');
  isReady = false;
  readonly #places = new Set<string>();
  readonly #child: ChildProcess;

  constructor(name: string, [program, ...words]: readonly string[], site: Site) {
    this.account = new Account(name);
    const logPath = join(site.folder, `${name.replaceAll(' ', '-')}.log`);
    const log = openSync(logPath, 'a');
    const environment = { ...process.env, CA_FILE: site.caPath, PASSWORD };
    this.#child = spawn(program, words, { cwd: SOURCES, env: environment, stdio: ['ignore', 'pipe', log] });
    closeSync(log);
    children.add(this.#child);
    createInterface({ input: this.#child.stdout ?? assert.fail('no output') }).on('line', (line) => {
      const [word, id, place] = line.split(' ');
      if (word === 'got') this.#receive(id, place);
      else if (line === 'ready') this.isReady = true;
      else appendFileSync(logPath, `${line}\n`);
    });
  }

  expectRunning(): void {
    assert.equal(this.#child.exitCode ?? this.#child.signalCode, null, `${this.account.name} has ended`);
  }

  kill(): void {
    this.#child.kill('SIGKILL');
  }

  #receive(id: string, place: string | undefined): void {
    this.account.receive(id);
    if (place === undefined || this.#places.has(place)) return;
    this.#places.add(place);
    this.records.receive(id);
  }
}

export function startKafkaConsumer(name: string, group: string, machines: readonly Machine[], site: Site): Application {
  return new Application(name, [CLIENTS_PYTHON, '-B', 'kafka_consumer.py', group, ...machines.map(({ address }) => address)], site);
}

export function startAmqpWorker(site: Site): Application {
  return new Application('the AMQP worker', [CLIENTS_PYTHON, '-B', 'amqp_worker.py', ...site.members.map(({ address }) => address)], site);
}

export async function startRocketMqConsumer(site: Site): Promise<Application> {
  const compile = ['-proc:none', '-cp', `${ROCKETMQ_JARS}/*`, '-d', site.folder, join(SOURCES, 'PushConsumer.java')];
  await runProgram(['javac', ...LIGHT_JAVA.map((flag) => `-J${flag}`), ...compile]);
  const java = ['java', ...LIGHT_JAVA, `-Duser.home=${site.folder}`, '-cp', `${site.folder}:${ROCKETMQ_JARS}/*`];
  return new Application('the RocketMQ consumer', [...java, 'PushConsumer', ...site.members.map(({ address }) => address)], site);
}
