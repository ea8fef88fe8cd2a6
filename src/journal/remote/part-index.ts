import type { ObjectRange } from '../../storage/objects/ports.js';
import { AT, LENGTH_EXCLUDES, readI32 } from '../batch/layout.js';
import { RunReader } from '../index/run-codec.js';
import { SequenceRuns } from '../log/sequence-runs.js';
import type { Offset, Sequence } from '../ports.js';
import type { IntegerWriter } from './integer-writer.js';
import { type RemotePart, SEQUENCE_BYTES } from './remote-object.js';

/*
  The index of a part says what each of its pages has. The pages follow one another in the object.

    index => (length | CRC-32C | end offset | newest timestamp | first sequence | sequences | length of the runs | runs)*

  The runs are the sequences of the page's batches, with gaps that count from before its first sequence. So a reader finds the partition of a
  sequence without loading pages. They have one sequence for each offset, so they also tell those of the records of merged batches.
*/

export interface PageFacts {
  readonly length: number;
  readonly checksum: number;
  readonly end: Offset;
  readonly maxTimestamp: number;
  readonly firstSequence: Sequence;
  readonly endSequence: Sequence;
  readonly runs: Uint8Array;
}

export type Page = PageFacts & ObjectRange & { readonly sequences: SequenceRuns };

export function writePageFacts(writer: IntegerWriter, page: PageFacts): void {
  writer.write(page.length, page.checksum, page.end, page.maxTimestamp, page.firstSequence, page.endSequence - page.firstSequence);
  writer.writeBytes(page.runs);
}

/** @param index has passed its checksum. */
export function readIndex({ object, pagesAt }: RemotePart, index: Uint8Array): readonly Page[] {
  const reader = new RunReader();
  reader.reset(index, 0, index.length, 0);
  const pages: (Omit<Page, 'aheadTo'> & { aheadTo: number })[] = [];
  let offset = pagesAt;
  while (!reader.isAtEnd) {
    const [length, checksum, end, maxTimestamp, firstSequence, sequences, runBytes] = Array.from({ length: 7 }, () => reader.readInteger());
    const runs = index.subarray(reader.position, reader.position + runBytes);
    reader.position += runBytes;
    const endSequence = firstSequence + sequences;
    const facts = { length, checksum, end, maxTimestamp, firstSequence, endSequence, runs };
    pages.push({
      ...facts,
      name: object.name,
      offset,
      aheadTo: 0,
      sequences: new SequenceRuns().reset(runs, 0, runs.length, firstSequence),
    });
    offset += length;
  }
  for (const page of pages) page.aheadTo = offset;
  return pages;
}

export function hasSequence(page: Page, sequence: Sequence): boolean {
  return sequence >= page.firstSequence && sequence < page.endSequence && page.sequences.placeOf(sequence) >= 0;
}

/** Visits the batches of a page until `visit` returns false. @returns false if it did. */
export function eachBatch(page: Uint8Array, visit: (from: number, to: number) => boolean): boolean {
  for (let at = 0; at < page.length;) {
    const from = at + SEQUENCE_BYTES;
    const to = from + LENGTH_EXCLUDES + readI32(page, from + AT.batchLength);
    if (!visit(from, to)) return false;
    at = to;
  }
  return true;
}
