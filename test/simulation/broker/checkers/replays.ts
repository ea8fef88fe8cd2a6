import { MEMORY_STREAMS_FROM } from '../../../../src/journal/placement.js';
import { type History, NEVER, type ReplayedMessage } from '../history.js';
import type { Finding } from './finding.js';

/** `$replay/last` gives what a replay of everything ends with, and a replay that has caught up misses no later message. A `$latest/` viewer ends with the last values. */
export function checkReplays({ replays }: History): Finding[] {
  if (replays === null) return [];
  const { all, last, followed, latest } = replays;
  const findings: Finding[] = [];
  const note = (kind: string, text: string): void => void findings.push({ kind: `replay: ${kind}`, text, fromMs: 0, toMs: NEVER });
  const given = Map.groupBy(last, ({ topic }) => topic);
  const stored = Map.groupBy(all, ({ topic }) => topic);
  for (const topic of new Set([...given.keys(), ...stored.keys()])) {
    // A topic may be in several partitions, of which several may have a message of the latest time.
    const ends = [...new Map(stored.get(topic)?.map((message) => [message.partition, message])).values()];
    const newest = ends.filter(({ timeMs }) => ends.every((other) => other.timeMs <= timeMs)).map(describe);
    const got = given.get(topic)?.map(describe) ?? [];
    if (got.length !== 1 || !newest.includes(got[0])) note('wrong last value', `${topic} got [${got}] instead of one of [${newest}]`);
  }
  // A stream in memory begins again with its shard.
  const isOnDisk = ({ partition }: ReplayedMessage): boolean => Number.parseInt(partition, 10) < MEMORY_STREAMS_FROM;
  const shown = new Map(latest?.map(({ topic, name }) => [topic, name]));
  for (const { topic, partition, offset } of latest === null ? [] : last.filter(isOnDisk)) {
    const copies = stored.get(topic)?.filter(({ name }) => name === shown.get(topic)) ?? [];
    const isOld = copies.length > 0 && copies.every((copy) => copy.partition === partition && copy.offset < offset);
    if (isOld || !shown.has(topic)) note('old value', `$latest shows ${shown.get(topic)} for ${topic}, before ${partition}:${offset}`);
  }
  const seen = Map.groupBy(followed ?? all, describe);
  for (const message of all.filter(isOnDisk).map(describe)) {
    const count = seen.get(message)?.length ?? 0;
    if (count !== 1) note(count === 0 ? 'message missed' : 'message repeated', `the viewer got ${message} ${count} times`);
  }
  return findings;
}

function describe({ name, partition, offset }: ReplayedMessage): string {
  return `${name} at ${partition}:${offset}`;
}
