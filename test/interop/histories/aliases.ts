import { type BatchPlan, decodeBatches, encodeBatch } from './batches.js';
import { isStructure } from './compare.js';

/*
  Each broker makes up its own topic ids, producer ids, member ids and session ids. A history knows them by aliases, which are numbered in the order in
  which a broker first mentions the ids. Requests are translated from aliases, and answers to aliases, so that equal behaviour gives equal answers.
*/

type Id = string | number;
type Kind = 'topic' | 'producer' | 'member' | 'session';

const KINDS: Readonly<Record<string, Kind>> = {
  topicId: 'topic',
  producerId: 'producer',
  v3AndBelowProducerId: 'producer',
  producerIdFilters: 'producer',
  memberId: 'member',
  leader: 'member',
  sessionId: 'session',
};
const NO_ID: Readonly<Record<Kind, Id>> = { topic: '0'.repeat(32), producer: -1, member: '', session: 0 };

/** Fields that hold a time. Those that a broker takes from its clock are compared only as being recent. */
const TIMES: ReadonlySet<string> = new Set(['timestamp', 'maxTimestamp', 'lastTimestamp', 'logAppendTimeMs', 'transactionStartTimeMs']);
const RECENT_MS = 900_000;
/** Stands for a time from the broker's clock. */
export const NOW = 1;

/** The plan of a batch, in the place of its bytes: they hold a producer id, so each broker gets its own. */
export class PlannedBatch extends Uint8Array {
  readonly plan: BatchPlan;

  constructor(plan: BatchPlan) {
    super(0);
    this.plan = plan;
  }
}

/** The ids of one broker in one history. */
export class Aliases {
  readonly #real = new Map<string, Id>();
  readonly #alias = new Map<string, Id>();
  readonly #counts: Record<Kind, number> = { topic: 0, producer: 0, member: 0, session: 0 };
  readonly #prefix: string;

  /** @param prefix of the history's names. */
  constructor(prefix: string) {
    this.#prefix = prefix;
  }

  toRequest(value: unknown, field = ''): unknown {
    if (value instanceof PlannedBatch)
      return encodeBatch({ ...value.plan, producerId: Number(this.#realOf('producer', value.plan.producerId)) });
    if (value instanceof Uint8Array || value === null) return value;
    if (Array.isArray(value)) return value.map((item) => this.toRequest(item, field));
    if (typeof value === 'object') return Object.fromEntries(Object.entries(value).map(([name, its]) => [name, this.toRequest(its, name)]));
    return field in KINDS && isId(value) ? this.#realOf(KINDS[field], value) : value;
  }

  /** Bytes become text, and the bytes of records become batches. */
  fromAnswer(value: unknown, field = ''): unknown {
    if (field === 'records') return value instanceof Uint8Array ? this.fromAnswer(decodeBatches(value)) : value;
    if (value instanceof Uint8Array) return Buffer.from(value).toString('latin1');
    if (value === null) return value;
    if (Array.isArray(value)) return value.filter((item) => !this.#isOfOthers(item)).map((item) => this.fromAnswer(item, field));
    if (typeof value === 'object')
      return Object.fromEntries(Object.entries(value).map(([name, its]) => [name, this.fromAnswer(its, name)]));
    if (TIMES.has(field) && typeof value === 'number' && Math.abs(value - Date.now()) < RECENT_MS) return NOW;
    return field in KINDS && isId(value) ? this.#aliasOf(KINDS[field], value) : value;
  }

  /** Lists of groups and transactions have those of other histories too. */
  #isOfOthers(item: unknown): boolean {
    const name = isStructure(item) ? (item.groupId ?? item.transactionalId) : undefined;
    return typeof name === 'string' && name !== '' && !name.startsWith(this.#prefix);
  }

  /** An id that the history made up stands for itself. */
  #realOf(kind: Kind, alias: Id): Id {
    const real = this.#real.get(`${kind} ${alias}`);
    if (real === undefined) this.#alias.set(`${kind} ${alias}`, alias);
    return real ?? alias;
  }

  #aliasOf(kind: Kind, real: Id): Id {
    const known = real === NO_ID[kind] ? real : this.#alias.get(`${kind} ${real}`);
    if (known !== undefined) return known;
    this.#counts[kind] += 1;
    const count = this.#counts[kind];
    const alias = { topic: String(count).padStart(32, 'a'), producer: count, member: `member-${count}`, session: count }[kind];
    this.#alias.set(`${kind} ${real}`, alias);
    this.#real.set(`${kind} ${alias}`, real);
    return alias;
  }
}

function isId(value: unknown): value is Id {
  return typeof value === 'string' || typeof value === 'number';
}
