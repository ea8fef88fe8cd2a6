import type { Finding } from './checkers/finding.js';
import type { History } from './history.js';
import type { Fault } from './plan.js';

/** A known fault of the product. It excuses a finding only if everything here fits. */
export interface ExpectedFailure {
  readonly name: string;
  readonly cause: string;
  /** The kinds of findings. */
  readonly kinds: RegExp;
  /** One fault of each list must have struck within the span of the finding, or shortly before. */
  readonly needs: readonly (readonly Fault[])[];
  readonly needsSeveralShards: boolean;
}

/** The effects of a fault, such as the start of the next process, last so long. */
const AFTERMATH_MS = 500;

/** Faults that end the thread of a shard. */
const ENDS: readonly Fault[] = ['kill-shard', 'kill-process', 'restart', 'reshard'];

export const EXPECTED_FAILURES: readonly ExpectedFailure[] = [
  {
    name: 'PUBREL before its row',
    cause:
      'A subscriber that returns on a full disk is sent a PUBREL that its committed rows do not have, so a start sends the PUBLISH again.',
    kinds: /^twice: \w+ to (session|queue)$/,
    needs: [['full-disk'], ENDS],
    needsSeveralShards: false,
  },
];

/** The kinds of faults that can have caused the finding. */
export function faultsNear({ fromMs, toMs }: Finding, { faults }: History): Fault[] {
  return [...new Set(faults.filter((fault) => fault.fromMs <= toMs && fault.toMs + AFTERMATH_MS >= fromMs).map(({ kind }) => kind))];
}

export function expectationOf(finding: Finding, history: History): ExpectedFailure | null {
  const { kind } = finding;
  const { shardsMax } = history;
  const near = faultsNear(finding, history);
  const fits = ({ kinds, needs, needsSeveralShards }: ExpectedFailure): boolean =>
    kinds.test(kind) && (shardsMax > 1 || !needsSeveralShards) && needs.every((any) => any.some((fault) => near.includes(fault)));
  return EXPECTED_FAILURES.find(fits) ?? null;
}
