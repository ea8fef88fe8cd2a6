import { type Account, type Excuse, NEVER } from './book.js';

/** The values of `robustmq_messages_dropped_total` by `PROTOCOL REASON`. */
export type Drops = ReadonlyMap<string, number>;

/** This reason also counts messages that have arrived. */
export const IN_DOUBT = 'mqtt in-doubt';

export interface LedgerFinding {
  readonly kind: string;
  readonly text: string;
}

export interface Counted {
  readonly drops: Drops;
  /** A broker may count a drop again after a crash. */
  readonly mayBeHigh: boolean;
  /** A lead has ended, so `IN_DOUBT` may have been counted. */
  readonly mayDoubt?: boolean;
  /** A process was killed whose last counts could not be read. */
  readonly mayBeLow: boolean;
}

interface Gap {
  readonly account: Account;
  readonly isOwed: boolean;
  readonly excuse: Excuse;
}

/** Judges accounts whose receivers have nothing left to wait for. Every loss must be allowed, and the counters must match the losses. */
export function balance(accounts: readonly Account[], { drops, mayBeHigh, mayDoubt, mayBeLow }: Counted): LedgerFinding[] {
  const gaps = accounts.flatMap((account) =>
    account.untaken.map((entry): Gap => ({ account, isOwed: entry.acknowledgedMs !== NEVER, excuse: account.excuseOf(entry) })),
  );
  const counted = `counted: ${[...drops].flatMap(([reason, count]) => (count > 0 ? [`${count} ${reason}`] : [])).join(', ') || 'nothing'}`;
  return [
    ...accounts.flatMap(findLost),
    ...accounts.flatMap(findRepeated),
    ...accounts.flatMap(findUnwanted),
    ...(mayBeLow ? [] : findUncounted(gaps, drops)),
    ...(mayBeHigh ? [] : findOvercounted(gaps, mayDoubt === true ? new Map([...drops, [IN_DOUBT, 0]]) : drops)),
  ].map(({ kind, text }) => ({ kind, text: `${text}; ${counted}` }));
}

function findLost({ kind, name, entries, overdue }: Account): LedgerFinding[] {
  if (overdue.length === 0) return [];
  const [{ id, acknowledgedMs }] = overdue;
  const text = `${name} misses ${overdue.length} of ${entries.length} messages, first ${id}, acknowledged at ${acknowledgedMs.toFixed(1)}`;
  return [{ kind: `lost: ${kind}`, text }];
}

function findRepeated({ kind, name, repeated }: Account): LedgerFinding[] {
  return repeated.length === 0 ? [] : [{ kind: `repeated: ${kind}`, text: `${name} got ${repeated.join(', ')} twice with QoS 2` }];
}

function findUnwanted({ kind, name, unwanted }: Account): LedgerFinding[] {
  if (unwanted.length === 0) return [];
  const [[id, why]] = unwanted;
  return [{ kind: `unwanted: ${kind}`, text: `${name} got ${unwanted.length} messages that it must not get, first ${id}: ${why}` }];
}

/** Counters name no receiver. So every set of reasons must have counted at least the losses that no other reason can explain. */
function findUncounted(gaps: readonly Gap[], drops: Drops): LedgerFinding[] {
  const losses = gaps.flatMap(({ account, isOwed, excuse }) =>
    isOwed && excuse !== 'uncounted' && excuse.length > 0 ? [{ account, excuse }] : [],
  );
  const findings: LedgerFinding[] = [];
  const reported = new Set<string>();
  for (const reasons of subsetsOf([...new Set(losses.flatMap(({ excuse }) => excuse))].sort())) {
    const own = losses.filter(({ excuse }) => excuse.every((reason) => reasons.includes(reason)));
    if (own.length <= sumOf(drops, reasons) || reasons.some((reason) => reported.has(reason))) continue;
    for (const reason of reasons) reported.add(reason);
    const receivers = [...new Set(own.map(({ account }) => account))].map(
      (one) => `${one.name} (${one.kind}: ${own.filter(({ account }) => account === one).length} of ${one.entries.length})`,
    );
    findings.push({ kind: `uncounted: ${reasons.join(' or ')}`, text: `${receivers.join(', ')} miss ${own.length} messages` });
  }
  return findings;
}

/** No set of reasons may have counted more than the missing messages that it can explain. One without a list can have any reason. */
function findOvercounted(gaps: readonly Gap[], drops: Drops): LedgerFinding[] {
  for (const reasons of subsetsOf([...drops.keys()].filter((reason) => drops.get(reason) !== 0).sort())) {
    const { length } = gaps.filter(
      ({ isOwed, excuse }) => !isOwed || excuse === 'uncounted' || excuse.length === 0 || excuse.some((one) => reasons.includes(one)),
    );
    if (sumOf(drops, reasons) > length)
      return [{ kind: `overcounted: ${reasons.join(' and ')}`, text: `${length} such messages are missing` }];
  }
  return [];
}

/** Returns the smallest subsets first. */
function subsetsOf(reasons: readonly string[]): string[][] {
  const subsets: string[][] = [[]];
  for (const reason of reasons) subsets.push(...subsets.map((set) => [...set, reason]));
  return subsets.sort((left, right) => left.length - right.length);
}

function sumOf(drops: Drops, reasons: readonly string[]): number {
  return reasons.reduce((sum, reason) => sum + (drops.get(reason) ?? 0), 0);
}
