import { type Refusal, resourceText } from '../message/refusal.js';
import type { FieldValue } from '../wire/fields.js';
import { encodeText } from '../wire/text.js';
import type { VhostFacts } from './declarations.js';
import { policyKey } from './graph.js';
import type { Change } from './ports.js';
import { type Row, readArguments, unpackRow } from './rows.js';
import type { TopologyState } from './state.js';
import { hasWildcard } from './topic-patterns.js';
import { failed } from './values.js';

/** Every shard has the whole topology in memory, so these hold for all vhosts together, except for `policies`. */
export interface TopologyLimits {
  readonly queues: number;
  readonly exchanges: number;
  readonly bindings: number;
  /** Policies and operator policies of one vhost. */
  readonly policies: number;
  /** The sum of `memoryOf` over all rows. */
  readonly bytes: number;
}

export const LIMITS: TopologyLimits = { queues: 200_000, exchanges: 100_000, bindings: 500_000, policies: 1000, bytes: 256 * 2 ** 20 };
/** The encoded arguments of one exchange, queue or binding. */
export const ARGUMENT_BYTES_MAX: number = 16 * 1024;
const NAME_BYTES_MAX = 255;
const OBJECT_BYTES = 256;
/** The size of the reserve beyond each shared limit, as a share of that limit. */
const RESERVE_SHARE = 1 / 4;

/** How much of a shared limit all vhosts use, and how much of that one vhost uses. */
export interface Usage {
  readonly all: number;
  readonly own: number;
}

/** The sums of `memoryOf`, over all rows and over those of each vhost. */
export class RowMemory {
  readonly #byVhost = new Map<number, number>();
  #all = 0;

  count(bytes: Uint8Array | null, sign: 1 | -1): void {
    if (bytes === null) return;
    const row = unpackRow(bytes);
    const [, vhostId] = row;
    const change = sign * memoryOf(row, bytes.length);
    const own = this.usageOf(vhostId).own + change;
    this.#all += change;
    if (own === 0) this.#byVhost.delete(vhostId);
    else this.#byVhost.set(vhostId, own);
  }

  usageOf(vhostId: number): Usage {
    return { all: this.#all, own: this.#byVhost.get(vhostId) ?? 0 };
  }
}

/** Beyond a shared limit, a vhost may grow while it has less than what is left of the reserve. So it takes at most half of that rest. */
function hasRoom({ all, own }: Usage, limit: number): boolean {
  return all < limit || own < limit * (1 + RESERVE_SHARE) - all;
}

/** An estimate of the bytes that a row takes in a copy. A field, or a word of a pattern, takes far more there than in the row. */
function memoryOf(row: Row, packedBytes: number): number {
  const fields = row[0] === 'p' ? 0 : countValues({ type: 'F', value: readArguments(row[4]) }) - 1;
  const words = row[0] === 'b' && hasWildcard(row[6]) ? row[6].split('.').length : 0;
  return ((row[0] === 'x' ? 3 : 1) + 1.5 * fields + words) * OBJECT_BYTES + 2 * packedBytes;
}

function countValues(field: FieldValue): number {
  if (field.type === 'A') return field.value.reduce((sum, item) => sum + countValues(item), 1);
  return field.type === 'F' ? field.value.reduce((sum, [, item]) => sum + countValues(item), 1) : 1;
}

/** AMQP 1.0 and the management API can bring longer names than AMQP 0-9-1 could deliver. */
export function checkSizes(vhost: string, change: Change, argumentBytes: number): Refusal | null {
  const isLong = (name: string): boolean => encodeText(name).length > NAME_BYTES_MAX;
  let what: string;
  if (change.kind === 'declare-queue' || change.kind === 'declare-exchange') {
    const [kind, name] =
      change.kind === 'declare-queue' ? (['queue', change.queue.name] as const) : (['exchange', change.exchange.name] as const);
    if (isLong(name)) return failed(`${kind} name is longer than ${NAME_BYTES_MAX} bytes`);
    what = resourceText(kind, name, vhost);
  } else if (change.kind === 'bind') {
    if (isLong(change.binding.routingKey)) return failed(`binding key is longer than ${NAME_BYTES_MAX} bytes`);
    what = 'the binding';
  } else return null;
  if (argumentBytes <= ARGUMENT_BYTES_MAX) return null;
  return failed(`the arguments of ${what} have ${argumentBytes} bytes, and at most ${ARGUMENT_BYTES_MAX} are allowed`);
}

/** Refuses a valid change that would add a row beyond a limit. */
export function checkRoom(limits: TopologyLimits, state: TopologyState, memory: Usage, vhost: VhostFacts, change: Change): Refusal | null {
  const graph = state.graphOf(vhost.id);
  const check = (action: string, kind: string, own: number, limit: number, all = own): Refusal | null => {
    if (!hasRoom({ all, own }, limit)) return failed(`cannot ${action}: ${kind} (${limit}) is reached`);
    return hasRoom(memory, limits.bytes)
      ? null
      : failed(`cannot ${action}: memory limit of all definitions (${limits.bytes} bytes) is reached`);
  };
  switch (change.kind) {
    case 'declare-queue': {
      // A further declarer of an existing queue takes only memory.
      if (graph.queues.has(change.queue.name)) return check('add a declarer', 'queue limit', 0, limits.queues);
      const action = `declare queue '${change.queue.name}'`;
      return (
        check(action, `queue limit in vhost '${vhost.name}'`, graph.queues.size, vhost.queuesMax ?? Number.POSITIVE_INFINITY) ??
        check(action, 'queue limit in cluster', graph.queues.size, limits.queues, state.byStorage.size)
      );
    }
    case 'declare-exchange':
      return check(
        `declare exchange '${change.exchange.name}'`,
        'exchange limit in cluster',
        graph.counts.exchanges,
        limits.exchanges,
        state.counts.exchanges,
      );
    case 'bind':
      return check('add binding', 'binding limit in cluster', graph.counts.bindings, limits.bindings, state.counts.bindings);
    case 'put-policy':
      if (graph.policies.has(policyKey(change.policy))) return null;
      return check(`add policy '${change.policy.name}'`, `policy limit in vhost '${vhost.name}'`, graph.policies.size, limits.policies);
    default:
      return null;
  }
}
