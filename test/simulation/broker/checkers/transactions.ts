import { type History, NEVER, type Transaction } from '../history.js';
import { type Finding, receiversOf } from './finding.js';

/** A transaction is whole or absent: for consumers with read_committed, for MQTT subscribers, and in the offsets of its group. */
export function checkTransactions(history: History): Finding[] {
  const { transactions, finalLog, fetched, offsetReads } = history;
  const receivers = receiversOf(history);
  const findings: Finding[] = [];
  const report = (kind: string, { name, outcome, fromMs }: Transaction, text: string): void => {
    findings.push({ kind: `transaction: ${kind}`, text: `${name} is ${outcome}, but ${text}`, fromMs, toMs: NEVER });
  };
  const stored = new Set(finalLog?.map(({ value }) => value));
  const seen = new Set([...stored, ...fetched.map(({ value }) => value)]);
  for (const transaction of transactions) {
    const { records, commit, outcome } = transaction;
    const missing = records.filter(({ message }) => !stored.has(message.name));
    if (finalLog !== null && missing.length > 0 && (outcome === 'committed' || missing.length < records.length))
      report('not whole', transaction, `the log lacks ${missing[0].message.name}`);
    if (outcome !== 'aborted') continue;
    for (const { message } of records) {
      if (seen.has(message.name)) report('aborted record read', transaction, `a consumer read ${message.name}`);
      for (const receiver of receivers)
        if (receiver.timesOf(message).length > 0) report('aborted record delivered', transaction, `${receiver.key} got ${message.name}`);
    }
    if (offsetReads.some(({ key, offset }) => key === commit.key && offset === commit.offset))
      report('aborted offset read', transaction, `${commit.key} was ${commit.offset}`);
  }
  return findings;
}
