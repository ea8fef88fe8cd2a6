import * as z from 'zod';
import type { BackupReport } from '../../../admin/backup-report.js';
import { BrokerError } from '../../../base/errors.js';
import type { JournalShape } from '../../../journal/placement.js';
import { decodeOperation, isIntactOperation, type Operation } from '../../../journal/replication/operation.js';
import { isObjectName } from '../../../storage/objects/object-names.js';
import { WireViolation } from '../../../wire/violation.js';
import { FORMAT_NEWEST } from '../../core/data-directory/journal-shape.js';
import { BufferGarbage } from '../../core/threads/buffer-garbage.js';
import { damaged, type Frame, readFrames, SIGNATURE } from './frames.js';
import { decodeManifest, type Manifest, pageName } from './manifest.js';

/** The backup that an increment builds on. */
export interface BaseReference {
  readonly id: string;
  /** See `referenceTo` in links.ts. */
  readonly name: string;
  readonly takenAtMs: number;
}

export interface BackupHeader {
  /** Random, so that no two backups have the same chain of checksums. */
  readonly id: string;
  /** Absent in a full backup. */
  readonly base?: BaseReference | undefined;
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
const TIME = z
  .number()
  .min(0)
  .max(2 ** 48);
const ORIGIN = z.object({ version: z.string().regex(/^[\w.+-]{1,64}$/), format: z.int() });
const HEADER: z.ZodType<BackupHeader> = ORIGIN.extend({
  id: z.string(),
  base: z.object({ id: z.string(), name: z.string(), takenAtMs: TIME }).optional(),
  takenAtMs: TIME,
  cluster: z.object({ id: z.string(), name: z.string(), createdAtMs: z.number() }),
  shape: z.object({ groups: COUNT, groupLanes: COUNT, lanes: COUNT }).refine(({ groupLanes, lanes }) => groupLanes <= lanes),
  expectedBytes: z.number(),
  usesStore: z.boolean(),
  warnings: z.array(z.string()),
});

export type BackupContent =
  | { readonly kind: 'header' | 'end' }
  | { readonly kind: 'catalogue'; readonly chunk: Uint8Array }
  | { readonly kind: 'part'; readonly lane: number; readonly operation: Exclude<Operation, { kind: 'table' }> }
  | { readonly kind: 'page'; readonly lane: number; readonly name: string; readonly operation: Operation }
  | { readonly kind: 'manifest'; readonly manifest: Manifest }
  | { readonly kind: 'kept-segment'; readonly lane: number; readonly segment: number }
  | { readonly kind: 'kept-object'; readonly name: string }
  | { readonly kind: 'object'; readonly name: string; readonly bytes: Uint8Array };

export interface ArchiveItem {
  readonly header: BackupHeader;
  readonly frame: Frame;
  readonly content: BackupContent;
  /** The bytes of the backup up to the end of this frame. */
  readonly bytes: number;
}

/** A backup that was read to its end. The header and the catalogue are those of its last pass. */
export interface Archive {
  readonly header: BackupHeader;
  readonly catalogue: readonly Uint8Array[];
  /** Null in format 1. */
  readonly manifest: Manifest | null;
  readonly bytes: number;
  readonly objects: number;
  readonly passes: number;
}

/** A pass has ended early, and another one may complete the backup. */
export class Interruption extends BrokerError {
  constructor(why: string) {
    super('RMQ-1043', `(${why})`);
  }
}

/** Reads and checks a whole backup. @throws BrokerError RMQ-1043 or RMQ-1044, and what the source and the visitor throw. */
export async function readArchive(source: AsyncIterable<Uint8Array>, visit: (item: ArchiveItem) => Promise<void> | void): Promise<Archive> {
  let header: BackupHeader | null = null;
  let manifest: Manifest | null = null;
  let catalogue: Uint8Array[] = [];
  const garbage = new BufferGarbage(3);
  let [bytes, objects, passes] = [SIGNATURE.length, 0, 0];
  for await (const frame of readFrames(source)) {
    if (frame.kind === 'failure') throw new BrokerError('RMQ-1043', `(${frame.body})`);
    if (frame.kind === 'interruption') throw new Interruption(frame.body.toString());
    if (frame.kind === 'header') {
      header = decoded(frame, headerOf);
      catalogue = [];
      passes += 1;
    }
    if (header === null || (manifest !== null && frame.kind !== 'end')) throw damaged(`${frame.place}, are out of order`);
    const { lanes } = header.shape;
    const content = decoded(frame, () => contentOf(frame, lanes));
    bytes += frame.head.length + frame.body.length;
    garbage.onReceived(frame.body.length);
    if (content.kind === 'object') objects += 1;
    if (content.kind === 'catalogue') catalogue.push(content.chunk);
    if (content.kind === 'manifest') manifest = content.manifest;
    await visit({ header, frame, bytes, content });
  }
  if (header === null) throw damaged('it has no header');
  if (manifest === null && (passes > 1 || header.base !== undefined)) throw damaged('it has no manifest');
  return { header, catalogue, manifest, bytes, objects, passes };
}

/** Reads only the first header. @throws as `readArchive`. */
export async function readHeader(source: AsyncIterable<Uint8Array>): Promise<BackupHeader> {
  for await (const frame of readFrames(source)) if (frame.kind === 'header') return decoded(frame, headerOf);
  throw damaged('it has no header');
}

export function reportOf({ header, bytes, objects, passes }: Omit<Archive, 'catalogue' | 'manifest'>): BackupReport {
  const { id, base, version, cluster, takenAtMs, shape, warnings } = header;
  return {
    id,
    base: base?.name ?? null,
    version,
    clusterId: cluster.id,
    takenAtMs,
    bytes,
    lanes: shape.lanes,
    objects,
    resumes: passes - 1,
    warnings,
  };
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

/** @throws WireViolation. */
export function contentOfPart(lane: number, part: Uint8Array): BackupContent {
  const operation = decodeOperation(part);
  return operation.kind === 'table' ? { kind: 'page', lane, name: pageName(lane, part), operation } : { kind: 'part', lane, operation };
}

function contentOf({ kind, lane, segment, body }: Frame, lanes: number): BackupContent {
  if (kind === 'catalogue') return { kind, chunk: body };
  if (kind === 'manifest') return { kind, manifest: decodeManifest(body) };
  if (kind === 'kept') return body.length === 0 ? { kind: 'kept-segment', lane, segment } : { kind: 'kept-object', name: body.toString() };
  if (kind === 'part') {
    if (lane >= lanes) throw new WireViolation('the backup has no such lane');
    if (!isIntactOperation(body)) throw new WireViolation('the part was damaged on its way from the shard');
    return contentOfPart(lane, body);
  }
  if (kind !== 'object') return { kind: kind === 'header' ? kind : 'end' };
  const name = body.toString('latin1', 0, Math.max(0, body.indexOf('\n')));
  if (!isObjectName(name)) throw new WireViolation('the object has no valid name');
  return { kind, name, bytes: body.subarray(name.length + 1) };
}
