import type { History } from '../history.js';
import type { Finding } from './finding.js';

/** The state of a connector, its memory and its records commit together, once. Retention keeps the records that it holds. */
export function checkConnectors({ connectors: { saved, lost, final } }: History): Finding[] {
  const finding = (kind: string, text: string): Finding => ({ kind, text, fromMs: 0, toMs: 0 });
  const findings = lost.map((count) => finding("lost: a connector's save", `a claim did not find the answered save ${count}`));
  if (final === null) return findings;
  const { count, remembered, numbers } = final;
  if (count < saved) findings.push(finding("lost: a connector's save", `save ${saved} was answered, and the state is ${count}`));
  if (remembered !== count) findings.push(finding("torn: a connector's memory", `the state is ${count}, and the memory ${remembered}`));
  if (numbers[0] > 1) findings.push(finding('lost: held records', `the stream begins with ${numbers[0]}`));
  else if (numbers.length !== count || numbers.some((number, at) => number !== at + 1))
    findings.push(finding("not once: a connector's records", `the state is ${count}, and the stream has ${numbers.join(' ')}`));
  return findings;
}
