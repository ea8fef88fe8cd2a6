import { randomBytes } from 'node:crypto';
import { type ByteRange, ObjectError, type ObjectStore } from './ports.js';

/*
  Tests what a store really does. Vendors differ from their documents, and a policy may lack a right that is needed only days later.
  All objects are written below `probe/` with random names, and are deleted at the end.
*/

export interface ProbeResult {
  readonly check: string;
  /** `warning`: tiering works, with less protection than usual. `failed`: the store must not be used as it is. */
  readonly outcome: 'ok' | 'warning' | 'failed';
  readonly detail: string;
  readonly milliseconds: number;
}

/** The names of the other nodes whose stores have an object, and of those whose stores lack it. */
export interface Sightings {
  readonly seenBy: readonly string[];
  readonly missedBy: readonly string[];
}

export interface ProbeOptions {
  /** The time for all checks together. Cleaning up may take five seconds more. */
  readonly deadlineMs: number;
  readonly askOtherNodes?: (name: string) => Promise<Sightings>;
}

type Finding = Pick<ProbeResult, 'outcome' | 'detail'>;

const FOLDER = 'probe/';
const OBJECT_BYTES = 256 * 1024;
const RANGE: ByteRange = { offset: 70_001, length: 4099 };
/** SeaweedFS may admit only one waiting writer after each of its growing pauses, so more writers can outlast the probe's deadline. */
const RACERS = 4;
const LIST_PAGES_MAX = 100;
/** Cleaning up has time of its own, so that a probe that ran out of time leaves nothing behind. */
const CLEAN_UP_MS_MAX = 5000;

/** It never rejects because of the store. If the first write fails, that is the only result. */
export async function probeStore(store: ObjectStore, options: ProbeOptions): Promise<readonly ProbeResult[]> {
  const signal = AbortSignal.timeout(options.deadlineMs);
  const probe = new Probe(store, signal);
  const results = [await timed('put', () => probe.put())];
  const checks: Readonly<Record<string, () => Promise<Finding>>> = {
    'read back': () => probe.readBack(),
    range: () => probe.readRange(),
    head: () => probe.head(),
    list: () => probe.list(),
    'missing object': () => probe.readMissing(),
    'create if absent': () => probe.race(),
    ...(store.refusesWrongChecksum === undefined ? {} : { 'wrong checksum': () => probe.putWrongChecksum() }),
    delete: () => probe.delete(),
  };
  const isWritten = results[0].outcome === 'ok';
  if (isWritten && options.askOtherNodes !== undefined) results.push(...(await probe.checkShared(options.askOtherNodes)));
  if (isWritten) for (const [check, run] of Object.entries(checks)) results.push(await timed(check, run));
  const cleaning = await timed('clean up', () => probe.cleanUp(AbortSignal.timeout(Math.min(options.deadlineMs, CLEAN_UP_MS_MAX))));
  if (isWritten && cleaning.outcome !== 'ok') {
    results.push({ ...cleaning, outcome: 'warning', detail: `Objects may be left below ${FOLDER}. ${cleaning.detail}` });
  }
  return results;
}

async function timed(check: string, run: () => Promise<Finding>): Promise<ProbeResult> {
  const began = performance.now();
  const finding = await run().catch((error: unknown) => {
    if (error instanceof ObjectError) return failed(error.message);
    throw error;
  });
  return { check, ...finding, milliseconds: Math.round(performance.now() - began) };
}

class Probe {
  readonly #store: ObjectStore;
  readonly #signal: AbortSignal;
  readonly #bytes = randomBytes(OBJECT_BYTES);
  /** Every name that may exist in the store. */
  readonly #written: string[] = [];
  readonly #name = this.#nameToWrite();

  constructor(store: ObjectStore, signal: AbortSignal) {
    this.#store = store;
    this.#signal = signal;
  }

  async put(): Promise<Finding> {
    await this.#store.put(this.#name, [this.#bytes], this.#signal);
    return ok(`The store accepted an object of ${OBJECT_BYTES} bytes.`);
  }

  /** There is no result if no other node answers, as on a single node. */
  async checkShared(askOtherNodes: (name: string) => Promise<Sightings>): Promise<ProbeResult[]> {
    const began = performance.now();
    const { seenBy, missedBy } = await askOtherNodes(this.#name);
    if (seenBy.length + missedBy.length === 0) return [];
    const finding =
      missedBy.length === 0
        ? ok(`The object is also in the store of ${seenBy.join(', ')}.`)
        : failed(`The object is not in the store of ${missedBy.join(', ')}. All nodes need the same store.`);
    return [{ check: 'shared', ...finding, milliseconds: Math.round(performance.now() - began) }];
  }

  async readBack(): Promise<Finding> {
    const isSame = this.#bytes.equals(await this.#read(this.#name, null));
    return isSame ? ok('The object has the bytes that were written.') : failed('The object has other bytes than were written.');
  }

  async readRange(): Promise<Finding> {
    const isSame = this.#bytes.subarray(RANGE.offset, RANGE.offset + RANGE.length).equals(await this.#read(this.#name, RANGE));
    return isSame ? ok('A range of the object has the right bytes.') : failed('A range of the object has the wrong bytes.');
  }

  async head(): Promise<Finding> {
    const listing = await this.#store.head(this.#name, this.#signal);
    if (listing === null) return failed('The store does not find the object that it accepted.');
    if (listing.bytes !== OBJECT_BYTES) return failed(`The store reports ${listing.bytes} bytes instead of ${OBJECT_BYTES}.`);
    return ok('The store reports the right size.');
  }

  async list(): Promise<Finding> {
    let next: string | null = null;
    for (let pages = 0; pages < LIST_PAGES_MAX; pages += 1) {
      const page = await this.#store.list(FOLDER, next, this.#signal);
      if (page.objects.some(({ name }) => name === this.#name)) return ok('A new object is listed at once.');
      next = page.next;
      if (next === null) break;
    }
    return warning('A new object is not listed at once, so orphans may be found late.');
  }

  async readMissing(): Promise<Finding> {
    try {
      await this.#read(randomName(), null);
      return failed('The store returned an object that was never written.');
    } catch (error) {
      if (!(error instanceof ObjectError)) throw error;
      if (error.fault === 'missing') return ok('An object that does not exist is reported as missing.');
      if (error.fault !== 'denied') throw error;
      return failed('An object that does not exist is reported as forbidden. On S3, grant s3:ListBucket for the bucket.');
    }
  }

  async race(): Promise<Finding> {
    const name = this.#nameToWrite();
    const contents = Array.from({ length: RACERS }, () => randomBytes(32));
    const attempts = await Promise.allSettled(contents.map((bytes) => this.#store.create(name, bytes, this.#signal)));
    const winners = contents.filter((_, at) => attempts[at].status === 'fulfilled' && attempts[at].value);
    const risk = 'Two clusters that first use this location at the same moment may not notice each other.';
    if (winners.length > 1) return warning(`${winners.length} of ${RACERS} writers created the same object. ${risk}`);
    if (winners.length === 0) {
      // S3 may answer a loser with a conflict, so a rejection counts only if there is no winner.
      for (const attempt of attempts) if (attempt.status === 'rejected') throw attempt.reason;
      return failed(`None of ${RACERS} writers could create a new object.`);
    }
    if (!winners[0].equals(await this.#read(name, null))) return warning(`A writer that was refused replaced the object. ${risk}`);
    return ok(`Exactly one of ${RACERS} writers created the object.`);
  }

  async putWrongChecksum(): Promise<Finding> {
    if (await this.#store.refusesWrongChecksum?.(this.#nameToWrite(), this.#signal)) return ok('The store refuses a wrong checksum.');
    return warning('The store accepts a wrong checksum. Damage in transit is found only when an upload is read back.');
  }

  async delete(): Promise<Finding> {
    await this.#store.delete(this.#name, this.#signal);
    const isGone = (await this.#store.head(this.#name, this.#signal)) === null;
    return isGone ? ok('A deleted object is gone.') : failed('A deleted object still exists.');
  }

  async cleanUp(signal: AbortSignal): Promise<Finding> {
    for (const name of this.#written) await this.#store.delete(name, signal);
    return ok('All objects of the probe were deleted.');
  }

  #nameToWrite(): string {
    const name = randomName();
    this.#written.push(name);
    return name;
  }

  async #read(name: string, range: ByteRange | null): Promise<Buffer> {
    const pieces: Uint8Array[] = [];
    await this.#store.get(name, range, (piece) => pieces.push(piece), this.#signal);
    return Buffer.concat(pieces);
  }
}

function randomName(): string {
  return FOLDER + randomBytes(12).toString('hex');
}

function ok(detail: string): Finding {
  return { outcome: 'ok', detail };
}

function warning(detail: string): Finding {
  return { outcome: 'warning', detail };
}

function failed(detail: string): Finding {
  return { outcome: 'failed', detail };
}
