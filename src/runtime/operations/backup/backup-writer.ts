import { assert } from '../../../base/assert.js';
import { lengthOf } from '../../../base/byte-pieces.js';
import type { ArchiveItem, BackupHeader, BaseReference } from './archive.js';
import { endBody, FrameWriter, STORED_SIGNATURE } from './frames.js';
import { Holdings } from './holdings.js';
import { encodeManifest, type Manifest } from './manifest.js';
import type { BackupDraft } from './ports.js';

export interface Base {
  readonly reference: BaseReference;
  readonly manifest: Manifest;
}

/** Joins the passes that the broker sends into one backup. */
export class BackupWriter {
  readonly holdings: Holdings;
  /** The header of the latest pass. */
  header: BackupHeader | null = null;
  /** The catalogue of the latest pass. */
  catalogue: Uint8Array[] = [];
  passes = 0;
  bytes = 0;
  objects = 0;
  readonly #id: string;
  readonly #base: Base | null;
  readonly #draft: Pick<BackupDraft, 'write'>;
  readonly #frames = new FrameWriter();

  constructor(id: string, base: Base | null, draft: Pick<BackupDraft, 'write'>) {
    this.holdings = new Holdings(base?.manifest ?? null);
    this.#id = id;
    this.#base = base;
    this.#draft = draft;
  }

  async take({ header, frame, content }: ArchiveItem): Promise<void> {
    if (content.kind === 'header') await this.#beginPass(header);
    else if (this.holdings.take(content)) await this.#write(this.#frames.encode(frame.kind, [frame.body], frame.lane, frame.segment));
    if (content.kind === 'object') this.objects += 1;
    if (content.kind === 'catalogue') this.catalogue.push(content.chunk);
  }

  /** Ends the backup after a complete pass. @returns the header of that pass. */
  async end(): Promise<BackupHeader> {
    assert(this.header !== null, 'a complete pass has a header');
    const manifest = encodeManifest(this.holdings.manifest(this.header));
    await this.#write(this.#frames.encode('manifest', [manifest]));
    await this.#write(this.#frames.encode('end', [endBody(manifest)]));
    return this.header;
  }

  async #beginPass(sent: BackupHeader): Promise<void> {
    if (this.passes === 0) await this.#write([STORED_SIGNATURE]);
    this.passes += 1;
    this.catalogue = [];
    this.header = { ...sent, id: this.#id, base: this.#base?.reference, expectedBytes: this.bytes + sent.expectedBytes };
    this.holdings.beginPass(sent.shape.groupLanes);
    await this.#write(this.#frames.encode('header', [Buffer.from(JSON.stringify(this.header))]));
  }

  #write(pieces: readonly Uint8Array[]): Promise<void> {
    this.bytes += lengthOf(pieces);
    return this.#draft.write(pieces);
  }
}
