import type { History } from '../history.js';
import type { Finding } from './finding.js';

/** Offsets never go back: neither the end of a partition, nor a group's offset behind what was acknowledged or read before. */
export function checkOffsets({ offsetReads, offsetCommits }: History): Finding[] {
  const known = [
    ...offsetCommits.map(({ key, offset, acknowledgedMs }) => ({ key, offset, atMs: acknowledgedMs })),
    ...offsetReads.map(({ key, offset, toMs }) => ({ key, offset, atMs: toMs })),
  ];
  const byKey = new Map([...new Set(known.map(({ key }) => key))].map((key) => [key, known.filter((it) => it.key === key)]));
  return offsetReads.flatMap(({ key, offset, fromMs, toMs }) => {
    const higher = byKey.get(key)?.find((earlier) => earlier.offset > offset && earlier.atMs <= fromMs);
    if (higher === undefined) return [];
    const text = `${key} was ${higher.offset} at ${higher.atMs.toFixed(1)}, and ${offset} at ${toMs.toFixed(1)}`;
    return [{ kind: 'offset went back', text, fromMs: higher.atMs, toMs }];
  });
}
