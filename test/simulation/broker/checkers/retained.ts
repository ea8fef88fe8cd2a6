import { type History, type Message, NEVER, type RetainedRead } from '../history.js';
import { describeMessage, type Finding, roomSeenMs } from './finding.js';

/** The last retained message wins: a new subscriber gets none that an acknowledged one had replaced before it subscribed. */
export function checkRetained({ messages, retainedReads, faults }: History): Finding[] {
  // On a full disk an acknowledged message waits in its outbox, and becomes the retained one when there is room again.
  const isDiskFull = (read: RetainedRead): boolean =>
    faults.some(({ kind, fromMs, toMs }) => kind === 'full-disk' && fromMs <= read.toMs && roomSeenMs(toMs, faults) >= read.fromMs);
  return retainedReads
    .filter((read) => !isDiskFull(read))
    .flatMap((read) => {
      const writes = messages.filter(({ topic, retains }) => topic === read.topic && retains !== 'nothing');
      const sources = writes.filter(({ name, retains }) => (read.name === null ? retains === 'empty' : name === read.name));
      const replacing = (source: Message | null): Message | undefined => writes.findLast((write) => replaces(write, source, read));
      const candidates = read.name === null ? [null, ...sources] : sources;
      if (candidates.some((source) => replacing(source) === undefined)) return [];
      const source = candidates.at(-1) ?? null;
      const newer = replacing(source);
      const got = `a subscriber got ${source === null ? read.name : describeMessage(source)} as retained at ${read.toMs.toFixed(1)}`;
      const text = newer === undefined ? `${got}, which nobody retained` : `${got}, although ${describeMessage(newer)} is newer`;
      const kind = `retained: ${source?.source ?? 'nothing'} instead of ${newer?.source ?? 'nothing'}`;
      return [{ kind, text, fromMs: newer?.sentMs ?? 0, toMs: read.toMs }];
    });
}

/** @param source null stands for the empty topic at the beginning. */
function replaces(write: Message, source: Message | null, read: RetainedRead): boolean {
  if (write === source || settledMs(write) > read.fromMs) return false;
  return source === null || settledMs(source) < write.sentMs;
}

/** From when on a message has had its effect. Nothing acknowledges a will, so it may take effect at any time until the broker is idle. */
function settledMs({ source, acknowledgedMs }: Message): number {
  return source === 'will' ? NEVER : acknowledgedMs;
}
