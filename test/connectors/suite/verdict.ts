import type { Message } from './fleet.js';
import type { Reading, RigType } from './rig.js';

const FIELDS = ['src', 'note', 'big', 'val'] as const;

/** Compares what a target and the dead letters hold with what was published. @returns the `seq` of each fault, by its kind. */
export function faultsOf(
  type: Pick<RigType, 'name' | 'promise' | 'cannotHold'>,
  messages: readonly Message[],
  rows: readonly Reading[],
  deadLetters: readonly number[],
  stored: ArrayLike<number> | null = null,
): Record<string, number[]> {
  const faults: Record<string, number[]> = {};
  const add = (kind: string, seq: number): void => {
    faults[kind] ??= [];
    faults[kind].push(seq);
  };
  const [copies, letters] = [new Uint32Array(messages.length), new Uint32Array(messages.length)];
  for (const row of rows) {
    copies[row.seq] += 1;
    if (FIELDS.some((field) => row[field] !== messages[row.seq]?.reading[field])) add('changed', row.seq);
  }
  for (const seq of deadLetters) {
    letters[seq] += 1;
    if (messages[seq] === undefined) add('wrongDeadLetters', seq);
  }
  for (const [seq, { reading, badFor, isAcknowledged }] of messages.entries()) {
    const isRefused = badFor === null ? type.cannotHold?.(reading) === true : badFor === 'all' || badFor === type.name;
    const isWanted = badFor === null && !isRefused;
    if (letters[seq] !== Number(isRefused)) add('wrongDeadLetters', seq);
    if (!isWanted && copies[seq] > 0) add('unwanted', seq);
    if (isWanted && (isAcknowledged || (stored?.[seq] ?? 0) > 0) && copies[seq] === 0) add('missing', seq);
    if (type.promise === 'once' && copies[seq] > (stored?.[seq] ?? 1)) add('doubled', seq);
  }
  return faults;
}
