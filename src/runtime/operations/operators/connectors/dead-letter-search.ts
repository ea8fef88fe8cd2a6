import * as z from 'zod';
import type { ConnectorDetails } from '../../../../admin/questions/connector-forms.js';
import type { ExplainedRecord } from '../../../../admin/questions/sink-explain.js';
import { type RecordRow, STREAM_RECORDS } from '../../../../admin/questions/stream-records.js';
import type { ConnectorCalls } from '../../../../connectors/control/ports.js';
import { FACTS_HEADER } from '../../../../connectors/delivery/dead-letters.js';
import type { AskedNode } from '../answers/answerer.js';
import { askIfThere } from '../answers/client-parts.js';
import type { LetterSearch } from './sink-verdict.js';

const PAGE_LENGTH = 200;
/** The part of a dead letter's header that names its record. */
const FACTS = z.object({ stream: z.string(), partition: z.number(), offset: z.number(), timestampMs: z.number() });

type Facts = z.infer<typeof FACTS>;

/**
 * Looks for a dead letter of the record. It says that there is none only if it has seen as many as the sink has ever made.
 * @param endMs on the monotonic clock. After it, no further page is read.
 */
export async function findDeadLetter(
  node: AskedNode,
  connectors: ConnectorCalls,
  { tenant, name, counts }: ConnectorDetails,
  record: ExplainedRecord,
  endMs: number,
): Promise<LetterSearch> {
  if (counts.deadLetters === 0) return { kind: 'none' };
  let stream = '';
  let end = 0;
  for (let from: number | null = 0; from !== null;) {
    const page = await connectors.deadLetters({ tenant, name }, from, PAGE_LENGTH);
    const found = page.letters.findLast((letter) => isSame(letter, record));
    if (found !== undefined) return { kind: 'waiting', number: found.number, reason: found.reason, refusedAtMs: found.refusedAtMs };
    ({ stream, end, next: from } = page);
    if (from !== null && node.clock.monotonicMs() > endMs) return { kind: 'unsure' };
  }
  // Dead letters that were retried or discarded stay in the stream until its retention deletes them.
  let seen = 0;
  for (let after = ''; ;) {
    const page = await askIfThere(node, STREAM_RECORDS, { tenant, name: stream, from: 'earliest', after, limit: PAGE_LENGTH, isRaw: true });
    if (page === null) return { kind: 'unsure' };
    const letters = page.items.filter(({ offset }) => offset < end).flatMap(factsOf);
    if (letters.some((letter) => isSame(letter, record))) return { kind: 'settled' };
    seen += letters.length;
    if (page.isEnd || node.clock.monotonicMs() > endMs) return { kind: seen === end && seen >= counts.deadLetters ? 'none' : 'unsure' };
    after = page.next;
  }
}

/** The time tells a record from that of an earlier stream with the same name. */
function isSame({ stream, partition, offset, timestampMs }: Facts, record: Facts): boolean {
  return stream === record.stream && partition === record.partition && offset === record.offset && timestampMs === record.timestampMs;
}

function factsOf({ headers }: RecordRow): Facts[] {
  const text = headers.find(([name]) => name === FACTS_HEADER)?.[1];
  try {
    return typeof text === 'string' ? [FACTS.parse(JSON.parse(text))] : [];
  } catch {
    return []; // A client has written this record, or the header was cut.
  }
}
