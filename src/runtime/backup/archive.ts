import * as z from 'zod';
import type { BackupReport } from '../../admin/backup-report.js';
import { BrokerError } from '../../base/errors.js';
import type { JournalShape } from '../../journal/placement.js';
import { decodeOperation, isIntactOperation, type Operation } from '../../journal/replication/operation.js';
import { isObjectName } from '../../storage/objects/object-names.js';
import { WireViolation } from '../../wire/violation.js';
import { FORMAT_NEWEST } from '../data-directory/journal-shape.js';
import { BufferGarbage } from '../threads/buffer-garbage.js';
import { damaged, type Frame, readFrames, SIGNATURE } from './frames.js';

export interface BackupHeader {
  /** Random, so that no two backups have the same chain of checksums. */
  readonly id: string;
  readonly version: string;
  /** The format of the stored data. */
  readonly format: number;
  readonly takenAtMs: number;
  readonly cluster: { readonly id: string; readonly name: string; readonly createdAtMs: number };
  readonly shape: JournalShape;
  readonly expectedBytes: number;
  readonly usesStore: boolean;
  readonly warnings: readonly string[];
}

const COUNT = z
  .int()
  .min(1)
  .max(2 ** 14);
const ORIGIN = z.object({ version: z.string().regex(/^[\w.+-]{1,64}$/), format: z.int() });
const HEADER: z.ZodType<BackupHeader> = ORIGIN.extend({
  id: z.string(),
  takenAtMs: z.number(),
  cluster: z.object({ id: z.string(), name: z.string(), createdAtMs: z.number() }),
  shape: z.object({ groups: COUNT, groupLanes: COUNT, lanes: COUNT }),
  expectedBytes: z.number(),
  usesStore: z.boolean(),
  warnings: z.array(z.string()),
});

export type BackupContent =
  | { readonly kind: 'header' | 'end' }
  | { readonly kind: 'catalogue'; readonly chunk: Uint8Array }
  | { readonly kind: 'part'; readonly lane: number; readonly operation: Operation }
  | { readonly kind: 'object'; readonly name: string; readonly bytes: Uint8Array };

export interface ArchiveItem {
  readonly header: BackupHeader;
  readonly frame: Frame;
  readonly content: BackupContent;
  /** The bytes of the backup up to the end of this frame. */
  readonly bytes: number;
}

/** Reads and checks a whole backup. @throws BrokerError RMQ-1043 or RMQ-1044, and what the source and the visitor throw. */
export async function readArchive(
  source: AsyncIterable<Uint8Array>,
  visit: (item: ArchiveItem) => Promise<void> | void,
): Promise<BackupReport> {
  let header: BackupHeader | null = null;
  const garbage = new BufferGarbage(3);
  let [bytes, objects] = [SIGNATURE.length, 0];
  for await (const frame of readFrames(source)) {
    if (frame.kind === 'failure') throw new BrokerError('RMQ-1043', `(${frame.body})`);
    if ((frame.kind === 'header') !== (header === null)) throw damaged(`${frame.place}, are out of order`);
    header ??= decoded(frame, headerOf);
    const { lanes } = header.shape;
    bytes += frame.head.length + frame.body.length;
    garbage.onReceived(frame.body.length);
    if (frame.kind === 'object') objects += 1;
    await visit({ header, frame, bytes, content: decoded(frame, () => contentOf(frame, lanes)) });
  }
  if (header === null) throw damaged('it has no header');
  const { version, cluster, takenAtMs, shape, warnings } = header;
  return { version, clusterId: cluster.id, takenAtMs, bytes, lanes: shape.lanes, objects, warnings };
}

function decoded<Content>(frame: Frame, decode: (frame: Frame) => Content): Content {
  try {
    return decode(frame);
  } catch (error) {
    if (!(error instanceof WireViolation || error instanceof SyntaxError)) throw error;
    throw damaged(`${frame.place}, cannot be decoded: ${error.message}`);
  }
}

function headerOf({ body }: Frame): BackupHeader {
  const fields: unknown = JSON.parse(body.toString());
  const origin = ORIGIN.safeParse(fields).data;
  if (origin !== undefined && origin.format > FORMAT_NEWEST)
    throw damaged(`it has data of format ${origin.format}, which this version does not know`, `Use version ${origin.version} or later`);
  const header = HEADER.safeParse(fields).data;
  if (header === undefined) throw new WireViolation('a field is missing or wrong');
  return header;
}

function contentOf({ kind, lane, body }: Frame, lanes: number): BackupContent {
  if (kind === 'catalogue') return { kind, chunk: body };
  if (kind === 'part') {
    if (lane >= lanes) throw new WireViolation('the backup has no such lane');
    if (!isIntactOperation(body)) throw new WireViolation('the part was damaged on its way from the shard');
    return { kind, lane, operation: decodeOperation(body) };
  }
  if (kind !== 'object') return { kind: kind === 'header' ? kind : 'end' };
  const name = body.toString('latin1', 0, Math.max(0, body.indexOf('\n')));
  if (!isObjectName(name)) throw new WireViolation('the object has no valid name');
  return { kind, name, bytes: body.subarray(name.length + 1) };
}
