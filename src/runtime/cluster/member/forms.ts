import type { SplitProgress } from '../../../journal/placement.js';
import type { ReplicaNote } from '../../../journal/replication/ports.js';
import { JOURNAL_GROUPS_MAX } from '../../../metadata/catalogue/limits.js';
import { WireViolation } from '../../../wire/violation.js';
import type { ListenerAddress } from './directory-port.js';
import { type Frame, unpackValue } from './frames.js';
import type { LaneReport } from './ports.js';

/* What threads of different nodes tell each other as plain data, and the checks of it. Unknown fields are left for later versions. */

/** A lane that the thread serves. */
export interface LaneAnnouncement {
  readonly lane: number;
  readonly term: number;
  /** Differs for each opening of the lane. */
  readonly incarnation: number;
  /** The lead is about to move, and nothing more should be sent. */
  readonly isClosing: boolean;
  readonly voters: readonly number[];
  readonly learners: readonly number[];
  readonly inSync: readonly number[];
}

/** What a thread of a journal node says about its clock and its disk. */
export interface Vitals {
  /** The wall clock at the time of sending. */
  readonly wallMs: number;
  readonly speed: 'normal' | 'strained' | 'slow';
  /** The free space above `journal.free_space_min`, so 0 on a full disk. Null from all threads but the first. */
  readonly roomBytes: number | null;
  /** All of the free space. Only the first thread sends it. */
  readonly freeBytes?: number | undefined;
}

/** All that other threads need to know of one thread. It is sent whole when a link opens, and after each change. */
export interface ThreadState {
  /** Differs for each start of the thread. */
  readonly incarnation: number;
  /** The number of shard threads of its node; 0 in the state of a main thread, which has no front. */
  readonly threads: number;
  readonly isStopping: boolean;
  readonly takesClients: boolean;
  /** The nodes that its node is linked to, with itself. */
  readonly linked: readonly number[];
  readonly addresses: readonly ListenerAddress[];
  readonly lanes: readonly LaneAnnouncement[];
  /** The number of lanes by which its shards find the log groups. Main threads do not send it. */
  readonly laneCount?: number;
  /** How far the split to `laneCount` has got; absent once every lane has begun. */
  readonly split?: SplitProgress | undefined;
  /** The lanes whose copies on this thread wait for a repair. Main threads do not send it. */
  readonly damaged?: readonly number[];
  /** The lanes whose copies on this thread lack the room for what their leaders send. Main threads do not send it. */
  readonly outOfRoom?: readonly number[];
  /** The lanes whose copies this thread is filling, and whether each fill is slower than its lane. Only its own node reads it. */
  readonly fills?: readonly (readonly [lane: number, isTooSlow: boolean])[];
  /** The brokers that have just departed. departed-brokers.ts checks its form. */
  readonly departed?: unknown;
  /** The thread's arrival clock. */
  readonly clockUs: number;
  /** Only the shard threads of journal nodes send it. */
  readonly vitals?: Vitals | undefined;
}

type Check = (value: unknown) => boolean;

const isCount: Check = (value) => Number.isSafeInteger(value) && (value as number) >= 0;
const isFlag: Check = (value) => typeof value === 'boolean';
const isText: Check = (value) => typeof value === 'string';
const isBytes: Check = (value) => value instanceof Uint8Array;
const is =
  (...allowed: readonly unknown[]): Check =>
  (value) =>
    allowed.includes(value);
const listOf =
  (check: Check): Check =>
  (value) =>
    Array.isArray(value) && value.every((item) => check(item));
const tupleOf =
  (...checks: readonly Check[]): Check =>
  (value) =>
    Array.isArray(value) && checks.every((check, at) => check(value[at]));
const oneOf =
  (...checks: readonly Check[]): Check =>
  (value) =>
    checks.some((check) => check(value));

function objectOf(fields: Readonly<Record<string, Check>>): Check {
  const checks = Object.entries(fields);
  return (value) => typeof value === 'object' && value !== null && checks.every(([name, check]) => check(Reflect.get(value, name)));
}

const optional = (check: Check): Check => oneOf(is(undefined), check);
const isLaneCount: Check = (value) => value === undefined || (isCount(value) && (value as number) <= JOURNAL_GROUPS_MAX);
const NODES = listOf(isCount);
const LANE = objectOf({
  lane: isCount,
  term: isCount,
  incarnation: isCount,
  isClosing: isFlag,
  voters: NODES,
  learners: NODES,
  inSync: NODES,
});
const VITALS = objectOf({
  wallMs: Number.isFinite,
  speed: is('normal', 'strained', 'slow'),
  roomBytes: oneOf(is(null), Number.isFinite),
  freeBytes: optional(Number.isFinite),
});
const STATE = objectOf({
  incarnation: isCount,
  threads: isCount,
  isStopping: isFlag,
  takesClients: isFlag,
  linked: listOf(isCount),
  addresses: listOf(tupleOf(isText, isText, isCount)),
  lanes: listOf(LANE),
  laneCount: isLaneCount,
  split: optional(objectOf({ from: (value) => isCount(value) && value !== 0, begun: isCount })),
  damaged: oneOf(is(undefined), listOf(isCount)),
  outOfRoom: optional(listOf(isCount)),
  fills: optional(listOf(tupleOf(isCount, isFlag))),
  clockUs: isCount,
  vitals: oneOf(is(undefined), VITALS),
});

const COPY = objectOf({
  node: isCount,
  isVoter: isFlag,
  state: is('in-sync', 'behind', 'filling', 'unreachable'),
  lagEntries: isCount,
  copiedBytes: isCount,
  totalBytes: isCount,
  obstacle: optional(isText),
});
const REPORTS = listOf(
  objectOf({
    lane: isCount,
    leader: isCount,
    term: isCount,
    isServing: isFlag,
    bytes: isCount,
    openBytes: optional(isCount),
    writtenBytes: oneOf(is(undefined), isCount),
    copies: listOf(COPY),
  }),
);

const isGroup: Check = (value) => isCount(value) && (value as number) <= 0xffff;
const SHARE = optional(tupleOf(isCount, (value) => isCount(value) && value !== 0));
const FILL_REQUEST = oneOf(
  objectOf({ kind: is('manifest'), isForPruning: optional(isFlag) }),
  objectOf({
    kind: is('entries'),
    segment: isCount,
    group: isGroup,
    index: isCount,
    share: SHARE,
    only: optional(listOf(tupleOf(isGroup, isCount))),
  }),
  objectOf({ kind: is('footers'), segment: isCount }),
  objectOf({ kind: is('rows'), from: isBytes }),
);
const FILL_ANSWER = oneOf(
  objectOf({ kind: is('manifest'), mark: isBytes, commit: isCount, segments: listOf(tupleOf(isCount, isCount, isFlag)), share: SHARE }),
  objectOf({ kind: is('part'), part: isBytes }),
  objectOf({ kind: is('gone', 'refused') }),
);
const FILL_SPLIT = objectOf({ lanes: isLaneCount, paused: oneOf(is(undefined), objectOf({ from: isCount, index: isCount })) });
const NOTE = oneOf(
  objectOf({ kind: is('resigned') }),
  objectOf({ kind: is('fill'), ticket: isCount, request: FILL_REQUEST, copiedBytes: isCount, totalBytes: isCount }),
  objectOf({ kind: is('filled'), ticket: isCount, answer: (value) => FILL_ANSWER(value) && FILL_SPLIT(value) }),
);

function read<Value>(frame: Frame, check: Check, what: string): Value {
  const value = unpackValue(frame);
  if (!check(value)) throw new WireViolation(`${what} has the wrong form`);
  return value as Value; // The check is that of the type.
}

/** @throws WireViolation, as the two below. */
export function readState(frame: Frame): ThreadState {
  return read(frame, STATE, 'the state of a thread');
}

export function readReports(frame: Frame): readonly LaneReport[] {
  return read(frame, REPORTS, 'the report of a lane');
}

export function readNote(frame: Frame): ReplicaNote {
  return read(frame, NOTE, 'a note between the copies of a lane');
}
