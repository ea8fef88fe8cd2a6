import type { Offset } from '../../../../journal/ports.js';
import type { PageRecord, PartitionPage, PartitionPlace } from '../../../serving/shard/questions.js';

/*
  Records of many partitions in the order of their time, from some place on or back from it:

    partition 0   ...|= read, not given yet =|...........        who has nothing left is read again, before anything is given:
    partition 1   ......|====================|.......            its next record may be the next of all
*/

/** Of one partition. */
export class Lane {
  readonly partition: number;
  readonly start: Offset;
  end: Offset;
  /** No record from here on is wanted. */
  readonly until: Offset;
  /** Where somebody began. */
  begin: Offset;
  /** Forwards: where reading goes on. Backwards: where what was read begins. */
  place: Offset;
  /** Read and not given yet, oldest first. */
  records: PageRecord[] = [];
  /** In how many rounds it was read: those that were least come first. */
  rounds = 0;
  /** Backwards: so many offsets are read at once. */
  width = 0;
  /** Its shard does not answer. */
  isSilent = false;

  constructor(partition: number, start: Offset, end: Offset, begin: Offset, until: Offset = Number.MAX_SAFE_INTEGER) {
    this.partition = partition;
    this.start = start;
    this.until = Math.max(start, until);
    this.end = Math.min(end, this.until);
    this.begin = Math.min(this.end, Math.max(start, begin));
    this.place = this.begin;
  }
}

export interface LaneReader {
  /** Pages of those partitions that answer. */
  read(from: readonly PartitionPlace[]): Promise<readonly PartitionPage[]>;
  /** It has taken long enough: what is there is given. */
  readonly isOver: () => boolean;
}

export interface Given {
  readonly partition: number;
  readonly record: PageRecord;
}

/** Partitions that are read at once. */
const LANES_AT_ONCE = 64;
/** Of an answer, about. */
const BYTES_MAX = 1_000_000;
const WIDTH_MAX = 65_536;

/** The next records. Lanes say then where to go on. */
export function readForwards(lanes: readonly Lane[], limit: number, reader: LaneReader): Promise<readonly Given[]> {
  const hasMore = (lane: Lane): boolean => !lane.isSilent && lane.place < lane.end;
  const isOlder = (a: PageRecord, b: PageRecord): boolean => a.timestampMs < b.timestampMs;
  return gather(lanes, limit, reader, {
    hasMore,
    first: (lane) => lane.records[0],
    isBefore: isOlder,
    take: (lane) => lane.records.shift(),
    fill,
  });

  async function fill(hungry: readonly Lane[]): Promise<void> {
    const pages = byPartition(await reader.read(hungry.map(({ partition, place, until }) => [partition, place, until])));
    for (const lane of hungry) {
      const page = pages.get(lane.partition);
      lane.isSilent = page === undefined;
      if (page === undefined) continue;
      lane.end = Math.min(page.end, lane.until);
      lane.records = [...page.records];
      lane.place = Math.min(page.next, lane.until);
    }
  }
}

/** The last records before the places of the lanes, oldest first. */
export async function readBackwards(lanes: readonly Lane[], limit: number, reader: LaneReader): Promise<readonly Given[]> {
  const hasMore = (lane: Lane): boolean => !lane.isSilent && lane.place > lane.start;
  const isNewer = (a: PageRecord, b: PageRecord): boolean => a.timestampMs > b.timestampMs;
  for (const lane of lanes) lane.width = Math.ceil((2 * limit) / lanes.length) + 1;
  const given = await gather(lanes, limit, reader, {
    ...{ hasMore, first: (lane: Lane) => lane.records.at(-1), isBefore: isNewer, take: (lane: Lane) => lane.records.pop() },
    fill: (hungry) => fillBackwards(hungry, limit, reader),
  });
  return [...given].reverse();
}

/** A part of each lane before what was read, from its begin to its end. */
async function fillBackwards(hungry: readonly Lane[], limit: number, reader: LaneReader): Promise<void> {
  let open = hungry.map((lane) => ({ lane, from: Math.max(lane.start, lane.place - lane.width), at: 0, found: [] as PageRecord[] }));
  for (const part of open) part.at = part.from;
  while (open.length > 0) {
    const pages = byPartition(await reader.read(open.map(({ lane, at }) => [lane.partition, at, lane.place])));
    open = open.filter((part) => {
      const { lane, found } = part;
      const page = pages.get(lane.partition);
      if (page === undefined) {
        lane.isSilent = true;
        return false;
      }
      lane.begin = Math.min(lane.begin, Math.max(lane.start, page.end)); // What may still be aborted comes later.
      for (const record of page.records) if (record.offset < lane.place) found.push(record);
      const more = tooMany(found, limit);
      if (more > 0) part.from = found.splice(0, more)[more - 1].offset + 1;
      part.at = page.next;
      if (page.next < Math.min(lane.place, page.end)) return true;
      lane.records = found;
      lane.place = part.from;
      if (found.length === 0) lane.width = Math.min(WIDTH_MAX, lane.width * 2);
      return false;
    });
  }
}

/** Of those that were found: how many of the oldest an answer has no room for. */
function tooMany(found: readonly PageRecord[], limit: number): number {
  let bytes = 0;
  let first = found.length;
  while (first > 0 && found.length - first < limit && bytes < BYTES_MAX) {
    first -= 1;
    bytes += sizeOf(found[first]);
  }
  return first;
}

interface Direction {
  readonly hasMore: (lane: Lane) => boolean;
  readonly first: (lane: Lane) => PageRecord | undefined;
  readonly isBefore: (a: PageRecord, b: PageRecord) => boolean;
  readonly take: (lane: Lane) => PageRecord | undefined;
  readonly fill: (hungry: readonly Lane[]) => Promise<void>;
}

async function gather(lanes: readonly Lane[], limit: number, { isOver }: LaneReader, way: Direction): Promise<readonly Given[]> {
  const given: Given[] = [];
  let bytes = 0;
  const giveNext = (): boolean => {
    let next: Lane | null = null;
    for (const lane of lanes) {
      const record = way.first(lane);
      const best = next === null ? undefined : way.first(next);
      if (record !== undefined && (best === undefined || way.isBefore(record, best))) next = lane;
    }
    const record = next === null || given.length >= limit || bytes >= BYTES_MAX ? undefined : way.take(next);
    if (next === null || record === undefined) return false;
    given.push({ partition: next.partition, record });
    bytes += sizeOf(record);
    return true;
  };
  for (;;) {
    const hungry = lanes.filter((lane) => lane.records.length === 0 && way.hasMore(lane));
    if (hungry.length === 0 || isOver()) while (giveNext());
    if (hungry.length === 0 || isOver() || given.length >= limit || bytes >= BYTES_MAX) return given;
    const some = hungry.sort((a, b) => a.rounds - b.rounds).slice(0, LANES_AT_ONCE);
    for (const lane of some) lane.rounds += 1;
    await way.fill(some);
    while (lanes.every((lane) => lane.records.length > 0 || !way.hasMore(lane)) && giveNext());
  }
}

function byPartition(pages: readonly PartitionPage[]): ReadonlyMap<number, PartitionPage> {
  return new Map(pages.map((page) => [page.partition, page]));
}

function sizeOf({ key, value, headers }: PageRecord): number {
  const of = (field: PageRecord['key']): number => (field === null ? 0 : typeof field === 'string' ? field.length : field.base64.length);
  return of(key) + of(value) + headers.reduce((sum, header) => sum + header.name.length + of(header.value), 100);
}
