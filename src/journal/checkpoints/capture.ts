import type { EventLoop } from '../../base/event-loop.js';
import type { Group } from '../log/group.js';
import type { Partition } from '../log/partition.js';
import type { AbortedTransaction } from '../ports.js';
import { MANIFEST_TABLE } from '../remote/manifest.js';
import { GroupCheckpointWriter, NO_MARKER } from './group-checkpoint.js';

/** Parts, partitions, transactions and rows that one turn encodes: about a millisecond. */
const WORK_PER_TURN = 1000;

export interface Capture {
  readonly body: readonly Uint8Array[];
  readonly isEmpty: boolean;
  /** Objects that wait for their deletion, and that the body does not name. */
  readonly expired: ReadonlySet<string>;
}

/**
 * Encodes what a group has now, including changes that are not committed yet. The group goes on between the turns, so the order matters:
 * whatever makes an object unnecessary or explains its records is read after the object.
 */
export async function captureGroup(group: Group, groupCount: number, tables: readonly string[], loop: EventLoop): Promise<Capture> {
  const writer = new GroupCheckpointWriter(groupCount);
  const body: Uint8Array[] = [];
  const expired = new Set<string>();
  let work = 0;
  for (const more of walk(group, tables, writer, expired)) {
    work += more;
    if (work < WORK_PER_TURN) continue;
    work = 0;
    body.push(writer.take());
    await new Promise<void>((resolve) => loop.soon(resolve));
  }
  body.push(writer.take());
  return { body: body.filter(({ length }) => length > 0), isEmpty: writer.items === 0, expired };
}

/** Yields the work of each step. */
function* walk(group: Group, tables: readonly string[], writer: GroupCheckpointWriter, expired: Set<string>): Generator<number> {
  for (const [name] of group.table(MANIFEST_TABLE.expired).entries()) {
    expired.add(name);
    yield 1;
  }
  for (const object of group.manifest.objects.values()) {
    writer.addObject(object);
    yield 1 + object.parts.length;
  }
  for (const partition of group.partitions()) {
    const { key, logStart, highWatermark, hasWholeBatches, remote, isTiered } = partition;
    const aborted = remote !== null && hasWholeBatches ? uncommittedOf(partition) : [];
    if (remote !== null || (isTiered && highWatermark > 0)) writer.addPartition({ key, logStart, highWatermark, hasWholeBatches, aborted });
    yield 1 + aborted.length;
  }
  for (const table of tables)
    for (const [key, value] of group.table(table).entries()) {
      writer.addRow({ table, key, value });
      yield 1;
    }
}

/** Uploads end before the first open transaction, so one has uploaded records only if the commit of its marker was lost. */
function uncommittedOf({ transactions, logStart, uploadedEnd }: Partition): AbortedTransaction[] {
  const open = [...transactions.open].filter(([, { first }]) => first >= 0 && first < uploadedEnd);
  return [
    ...transactions.abortedIn(logStart, uploadedEnd),
    ...open.map(([producerId, { first }]) => ({ producerId, first, last: NO_MARKER })),
  ];
}
