import type { Api, ApiDefinition } from '../../../src/protocols/kafka/wire/api.js';
import type { Draft, Message } from '../../../src/protocols/kafka/wire/fields.js';
import { PlannedBatch } from './aliases.js';
import { compare, type Difference, type Structure } from './compare.js';
import { Dice } from './dice.js';
import { type Facts, JUSTIFIED, type Justified } from './justified.js';
import { type Broker, Side } from './side.js';

const TEXT_LENGTH_MAX = 60;

/** Thrown when the brokers are in different states, so that further steps would only repeat the difference. */
export class Diverged extends Error {}

/** Sends the same requests to both brokers, compares the answers and keeps a log. */
export class History {
  readonly seed: number;
  readonly dice: Dice;
  /** Begins the name of every topic, group and transactional id, since histories share the brokers. */
  readonly prefix: string;
  readonly sides: readonly [ours: Side, theirs: Side];
  readonly facts: Facts = { isInTransaction: false, restartsWithOtherTopic: false, latestOffsets: new Map(), deletedBefore: new Set() };
  readonly log: string[] = [];
  readonly differences: Difference[] = [];
  readonly justified: Justified[] = [];
  /** The API of each step, and its error codes. */
  readonly outcomes: string[] = [];

  constructor(seed: number, run: string, ours: Broker, theirs: Broker) {
    this.seed = seed;
    this.dice = new Dice(seed);
    this.prefix = `${run}-${seed}-`;
    this.sides = [new Side(ours, this.prefix), new Side(theirs, this.prefix)];
  }

  /** @param view the part of an answer that is compared. @returns Apache Kafka's answer; null if it closed the connection. */
  async ask<D extends ApiDefinition>(
    api: Api<D>,
    version: number,
    request: Draft<D['request']>,
    view: (answer: Message<D['response']>) => unknown = (answer) => answer,
  ): Promise<Message<D['response']> | null> {
    const answers = await this.onBoth((side) => side.ask(api, version, request));
    const [ours, theirs] = answers.map((answer) => (answer === null ? null : view(answer)));
    this.check(api.definition.name, version, request, ours, theirs);
    return answers[1];
  }

  onBoth<T>(step: (side: Side) => Promise<T>): Promise<[ours: T, theirs: T]> {
    return Promise.all([step(this.sides[0]), step(this.sides[1])]);
  }

  /** @throws Diverged. */
  check(api: string, version: number, request: unknown, ours: unknown, theirs: unknown): void {
    this.log.push(`${api} v${version} ${this.show(request)}`, `    Kafka: ${this.show(theirs)}`);
    this.outcomes.push(`${api} ${[...new Set(JSON.stringify(theirs).match(/(?<=[eE]rrorCode":)-?\d+/g))].sort().join(' ')}`);
    const found = compare(ours ?? 'connection closed', theirs ?? 'connection closed');
    if (found.length > 0) this.log.push(`    ours:  ${this.show(ours)}`);
    let hasDiverged = false;
    for (const each of found) {
      const difference = { api, version, request, ...each };
      const justified = JUSTIFIED.find(({ covers }) => covers(difference, this.facts));
      if (justified === undefined) this.differences.push(difference);
      else this.justified.push(justified);
      this.log.push(`    ${justified === undefined ? 'DIFFERENT' : 'justified'}: ${each.path}`);
      hasDiverged ||= justified === undefined ? !isHarmless(each) : justified.endsHistory === true;
    }
    if (hasDiverged) throw new Diverged();
  }

  async awaitMetadata(): Promise<void> {
    await this.onBoth(({ broker }) => broker.awaitMetadata());
  }

  show(value: unknown): string {
    const shorten = function (this: Structure, name: string, its: unknown): unknown {
      const bytes = this[name]; // A Buffer has been turned into JSON by now.
      if (its instanceof PlannedBatch) return its.plan;
      if (bytes instanceof Uint8Array) return Buffer.from(bytes).toString('latin1');
      return typeof its === 'string' && its.length > TEXT_LENGTH_MAX ? `${its.slice(0, TEXT_LENGTH_MAX / 2)}... (${its.length})` : its;
    };
    return (JSON.stringify(value, shorten) ?? 'nothing').replaceAll(this.prefix, '').replace(/"(\w+)":/g, '$1:');
  }
}

/** Whether the history can go on and find more: it cannot once one broker has done what the other refused. */
function isHarmless({ path, ours, theirs }: Pick<Difference, 'path' | 'ours' | 'theirs'>): boolean {
  return path !== '' && !(/errorCode$/i.test(path) && (ours === 0 || theirs === 0));
}
