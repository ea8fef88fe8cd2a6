import type { z } from 'zod';
import type { NodeQuestion, Question, Silence } from '../../admin/questions/question.js';
import { BrokerError } from '../../base/errors.js';
import { notRunning } from '../background.js';
import { askControl, RemoteError } from '../control-client.js';
import { STATUS_REPORT, type StatusReport } from '../status-page.js';
import type { RemoteBroker } from './remote/remote-broker.js';
import type { Terminal } from './terminal.js';

/** Longer than shards take at most, twice. */
const ANSWER_MS_MAX = 20_000;

/** Asks the broker of a data directory, or a remote one. */
export class NodeClient {
  readonly #broker: string | RemoteBroker;

  constructor(dataPathOrRemote: string | RemoteBroker) {
    this.#broker = dataPathOrRemote;
  }

  get remote(): RemoteBroker | null {
    return typeof this.#broker === 'string' ? null : this.#broker;
  }

  /**
   * @throws BrokerError RMQ-1056 for a remote broker, so that no command falls back to the data of this machine, and RMQ-1006 on a system
   * that cannot have a local broker.
   */
  get dataPath(): string {
    if (typeof this.#broker === 'string') {
      if (process.platform === 'linux') return this.#broker;
      throw new BrokerError('RMQ-1006', `(a local broker needs Linux, and this is ${process.platform})`, {
        cure: 'Name a remote broker with --server or --context, or run the command on the host of the broker',
      });
    }
    throw new BrokerError('RMQ-1056', `(this command needs the data directory, and ${this.#broker.label} is remote)`, {
      cure: 'Run it on the host of the broker, with --data-path or --context local',
    });
  }

  /** @throws BrokerError RMQ-1009 if none runs, RMQ-1015; RemoteError with what the server says. */
  async ask<T>(question: NodeQuestion, schema: z.ZodType<T>): Promise<T> {
    if (this.remote !== null) return this.#checked(await this.remote.ask(question), schema);
    const answer = await askControl(this.dataPath, question, ANSWER_MS_MAX);
    if (answer === null) throw notRunning(this.dataPath);
    return this.#checked(answer.body, schema);
  }

  /** The status of a local server. @throws as `ask`. */
  async status(): Promise<StatusReport> {
    const answer = await askControl(this.dataPath, { verb: 'status' }, ANSWER_MS_MAX);
    if (answer === null) throw notRunning(this.dataPath);
    return this.#checked(answer.body, STATUS_REPORT);
  }

  /** One of admin/questions. @throws as `ask`. */
  put<A extends object, R extends object>(question: Question<A, R>, ask: A): Promise<R> {
    return this.ask({ verb: 'ask', question: question.name, ask }, question.answers);
  }

  /** For details that a command can do without. @returns null if the server answers with an error. */
  async putIfPossible<A extends object, R extends object>(question: Question<A, R>, ask: A): Promise<R | null> {
    try {
      return await this.put(question, ask);
    } catch (error) {
      if (error instanceof RemoteError) return null;
      throw error;
    }
  }

  #checked<T>(body: unknown, schema: z.ZodType<T>): T {
    const checked = schema.safeParse(body);
    if (checked.success) return checked.data;
    throw new BrokerError('RMQ-1015', '(the response has an unexpected format)', {
      cause: checked.error,
      cure: 'Use the robust-ctl that has the same version as the server',
    });
  }
}

/** Joins the silent shards of several answers. */
export function joinSilence(...answers: readonly Silence[]): Silence {
  const names = new Map(answers.flatMap(({ silent, silentNames }) => silent.map((shard, at) => [shard, silentNames?.[at]] as const)));
  const silent = [...names.keys()];
  if (answers.every(({ silentNames }) => silentNames === undefined)) return { silent };
  return { silent, silentNames: silent.map((shard) => names.get(shard) ?? `shard ${shard}`) };
}

/** Returns `shard 0, 1`, or in a cluster `node n2 does not answer`. */
export function silenceText({ silent, silentNames }: Silence): string {
  if (silentNames === undefined) return `shard ${silent.join(', ')}`;
  const names = [...new Set(silentNames)];
  return `${names.join(', ')} ${names.length === 1 ? 'does' : 'do'} not answer`;
}

/** Says what is missing. @returns false if nothing is. */
export function warnOfSilence(terminal: Terminal, answer: Silence): boolean {
  const { silent, silentNames } = answer;
  if (silent.length === 0) return false;
  const isOne = new Set<unknown>(silentNames ?? silent).size === 1;
  const who = isOne || silentNames !== undefined ? silenceText(answer) : `shards ${silent.join(', ')}`;
  const shards = `${who}; ${isOne ? 'its' : 'their'}`;
  terminal.err(`${new BrokerError('RMQ-1024', `(${shards} rows are missing)`).line}\n`);
  return true;
}
