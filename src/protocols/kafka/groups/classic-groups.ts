import { pack, unpack } from 'msgpackr';
import type { ShardContext } from '../../../broker/topics/context.js';
import type { GroupLog } from '../../../journal/ports.js';
import { ERROR } from '../error-codes.js';
import { ClassicGroup, type Generation } from './classic-group.js';

/*
  Classic groups outlive the broker as they last agreed, so that members keep their partitions and nobody else gets them meanwhile:

    classic-group    group (by sessionKey of tenant-names.ts) -> its generation, with what each member offered and got
*/
const TABLE = 'classic-group';
/** A group that says more is not stored: after a start its members join again. Kafka refuses one above 1 MiB. */
const GENERATION_BYTES_MAX = 8 * 2 ** 20;
/** As Kafka's `group.initial.rebalance.delay.ms`. */
const FIRST_DELAY_MS = 3000;
/** In the id of a member. */
const CLIENT_ID_LENGTH_MAX = 256;

type Answer = (isCommitted: boolean) => void;

/** The classic groups of one log group, by sessionKey. A group stays when its last member leaves, so that its generations go on counting. */
export class ClassicGroups {
  readonly #context: ShardContext;
  readonly #home: GroupLog;
  readonly #groups = new Map<string, ClassicGroup>();
  /** Those that may have members, and so need the tick. */
  readonly #active = new Set<ClassicGroup>();
  /** Answers that wait for the last row of their group. */
  readonly #held = new Map<string, Answer[]>();

  /** Reads what is stored. Sessions of the members begin now. */
  constructor(context: ShardContext, home: GroupLog) {
    this.#home = home;
    this.#context = context;
    const nowMs = context.clock.monotonicMs();
    for (const [id, stored] of home.table(TABLE).entries()) this.open(id).restore(generationOf(stored), nowMs);
  }

  get size(): number {
    return this.#groups.size;
  }

  get(id: string): ClassicGroup | undefined {
    return this.#groups.get(id);
  }

  keys(): Iterable<string> {
    return this.#groups.keys();
  }

  /** Existing or new. */
  open(id: string): ClassicGroup {
    const known = this.#groups.get(id);
    if (known !== undefined) {
      this.#active.add(known);
      return known;
    }
    const group = new ClassicGroup(id, {
      firstDelayMs: FIRST_DELAY_MS,
      newMemberId: (clientId) => this.newMemberId(clientId),
      onSettled: (generation) => this.#store(id, generation),
    });
    this.#groups.set(id, group);
    this.#active.add(group);
    return group;
  }

  newMemberId(clientId: string): string {
    const digits = (): string => this.#context.random.nextU32().toString(16).padStart(8, '0');
    return `${clientId.slice(0, CLIENT_ID_LENGTH_MAX)}-${digits()}${digits()}${digits()}${digits()}`;
  }

  /** It has no members, or they have moved to a group of KIP-848. */
  forget(id: string): void {
    const group = this.#groups.get(id);
    if (group === undefined) return;
    this.#groups.delete(id);
    this.#active.delete(group);
    this.#home.table(TABLE).delete(id);
  }

  /** Members hear of what a crash cannot take back. On a full disk they hear at once: reading goes on. */
  whenStored(id: string, answer: Answer): void {
    const held = this.#held.get(id);
    if (held === undefined) answer(true);
    else held.push(answer);
  }

  /** The lead has ended. Members that wait for each other are sent to the next coordinator. */
  end(): void {
    for (const group of this.#active) group.dismiss(ERROR.coordinatorNotAvailable);
  }

  onTick(nowMs: number): void {
    if (this.#context.journal.state !== 'writable') for (const [id, held] of this.#held) this.#release(id, held, true);
    for (const group of this.#active) {
      group.onTick(nowMs);
      if (group.isIdle) this.#active.delete(group);
    }
  }

  #store(id: string, generation: Generation): void {
    const table = this.#home.table(TABLE);
    if (bytesOf(generation) <= GENERATION_BYTES_MAX) table.put(id, pack(generation));
    else if (table.get(id) !== undefined) table.delete(id);
    else return;
    const held = this.#held.get(id)?.splice(0) ?? [];
    this.#held.set(id, held);
    this.#context.leadership.whenCommitted(
      this.#home,
      () => this.#release(id, held, true),
      () => this.#release(id, held, false),
    );
  }

  #release(id: string, held: Answer[], isCommitted: boolean): void {
    if (this.#held.get(id) === held) this.#held.delete(id);
    for (const answer of held.splice(0)) answer(isCommitted);
  }
}

/** Its bytes are views of a copy: the table moves its own. */
function generationOf(stored: Uint8Array): Generation {
  return unpack(new Uint8Array(stored)) as Generation;
}

/** About. */
function bytesOf({ members }: Generation): number {
  let bytes = 0;
  for (const { id, instanceId, clientId, protocols, assignment } of members) {
    bytes += id.length + (instanceId?.length ?? 0) + clientId.length + assignment.length;
    for (const { name, metadata } of protocols) bytes += name.length + metadata.length;
  }
  return bytes;
}
