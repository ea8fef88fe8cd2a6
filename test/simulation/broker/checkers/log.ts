import { type Fetched, type History, NEVER } from '../history.js';
import { describeMessage, type Finding } from './finding.js';

/** The log has every acknowledged record at its offset, no record of a producer twice, and everything that a consumer ever read. */
export function checkLog({ finalLog, produced, fetched }: History): Finding[] {
  if (finalLog === null) return [];
  const placeOf = ({ partition, offset }: Pick<Fetched, 'partition' | 'offset'>): string => `offset ${offset} of partition ${partition}`;
  const values = new Map(finalLog.map((record) => [placeOf(record), record.value]));
  const findings: Finding[] = [];
  for (const record of produced) {
    const { message } = record;
    const span = { fromMs: message.sentMs, toMs: NEVER };
    const places = finalLog.filter(({ value }) => value === message.name).map(placeOf);
    if (places.length > 1)
      findings.push({ kind: 'log: record twice', text: `${describeMessage(message)} is at ${places.join(', ')}`, ...span });
    if (message.acknowledgedMs !== NEVER && !places.includes(placeOf(record)))
      findings.push({ kind: 'log: record lost', text: `${describeMessage(message)} is not at ${placeOf(record)}`, ...span });
  }
  for (const record of fetched) {
    const value = values.get(placeOf(record));
    if (value === record.value) continue;
    const text = `a consumer read ${record.value} at ${placeOf(record)}, where ${value ?? 'nothing'} is now`;
    findings.push({ kind: 'log: record changed', text, fromMs: record.atMs, toMs: NEVER });
  }
  return findings;
}
