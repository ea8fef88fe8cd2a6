import { type FileHandle, open, rm } from 'node:fs/promises';
import { STREAM_DESCRIBE } from '../../admin/questions/stream-partitions.js';
import { renameDurably } from '../../base/durable-file.js';
import { BrokerError, systemCodeOf } from '../../base/errors.js';
import { EXIT } from '../command-line.js';
import { counted } from './columns.js';
import { silenceText } from './node-client.js';
import { faultOfRange, type RecordRange, spansOf } from './record-range.js';
import { type Hole, holeText, jsonLine, readSpans, type Span, type WantedRecords } from './records.js';
import type { NamedStream } from './stream-verbs.js';
import type { Terminal } from './terminal.js';
import type { RunCall } from './verb.js';

const PROGRESS_MS = 500;
/** Where a line cannot be written over. */
const PROGRESS_PLAIN_MS = 10_000;

interface ExportAction {
  readonly range: RecordRange;
  readonly wanted: WantedRecords;
  /** Null: standard output. */
  readonly path: string | null;
}

/** Writes what the stream has now; what comes meanwhile is left out. */
export async function exportStream(
  { node, terminal }: RunCall,
  stream: NamedStream,
  { range, wanted, path }: ExportAction,
): Promise<number> {
  const page = await node.put(STREAM_DESCRIBE, stream);
  if (page.silent.length > 0) throw new BrokerError('RMQ-1024', `(${silenceText(page)})`); // Half of a stream is not the stream.
  const fault = faultOfRange(range, page);
  if (fault !== null) {
    terminal.err(`error: ${fault}\n`);
    return EXIT.usage;
  }
  const spans = await spansOf(node, page, range);
  const progress = new Progress(terminal, spans);
  const file = path === null ? null : await OutputFile.create(path);
  let isDamaged = false;
  const onHole = (hole: Hole): void => {
    progress.clear();
    terminal.err(holeText(hole));
    isDamaged ||= hole.isCorrupt;
  };
  try {
    for await (const records of readSpans(node, page.definition, spans, onHole, wanted)) {
      if (terminal.signal.aborted) break;
      const text = records.map(jsonLine).join('');
      if (file === null) await terminal.out(text);
      else await file.write(text);
      progress.add(records.length);
    }
    if (!terminal.signal.aborted) await file?.finish();
  } catch (error) {
    progress.clear();
    await file?.discard();
    throw error;
  }
  progress.clear();
  if (terminal.signal.aborted) {
    await file?.discard();
    if (terminal.signal.reason === 'unread') return EXIT.ok; // Whoever reads has enough.
    terminal.err(`interrupted after ${counted(progress.count, 'record')}\n`);
    return EXIT.failure;
  }
  terminal.err(`exported ${counted(progress.count, 'record')} of stream "${stream.name}"${path === null ? '' : ` to ${path}`}\n`);
  return isDamaged ? EXIT.failure : EXIT.ok;
}

/** Says how far it is, if it takes long. */
class Progress {
  count = 0;
  readonly #terminal: Terminal;
  readonly #spans: readonly Span[];
  readonly #total: number;
  #saidMs = performance.now();
  #isShown = false;

  /** @param spans shrink as they are read. */
  constructor(terminal: Terminal, spans: readonly Span[]) {
    this.#terminal = terminal;
    this.#spans = spans;
    this.#total = this.#offsetsLeft;
  }

  get #offsetsLeft(): number {
    return this.#spans.reduce((sum, { next, end }) => sum + Math.max(0, end - next), 0);
  }

  add(records: number): void {
    this.count += records;
    const { hasProgress } = this.#terminal;
    const nowMs = performance.now();
    if (nowMs - this.#saidMs < (hasProgress ? PROGRESS_MS : PROGRESS_PLAIN_MS)) return;
    this.#saidMs = nowMs;
    const percent = Math.floor((100 * (this.#total - this.#offsetsLeft)) / Math.max(1, this.#total));
    this.#terminal.err(`${hasProgress ? '\r' : ''}${counted(this.count, 'record')} (${percent} %)${hasProgress ? '' : '\n'}`);
    this.#isShown = hasProgress;
  }

  clear(): void {
    if (this.#isShown) this.#terminal.err('\r\x1b[K');
    this.#isShown = false;
  }
}

/** A file that has its name only when it is whole. */
class OutputFile {
  readonly #path: string;
  readonly #file: FileHandle;

  private constructor(path: string, file: FileHandle) {
    this.#path = path;
    this.#file = file;
  }

  static async create(path: string): Promise<OutputFile> {
    try {
      await rm(`${path}.partial`, { force: true }); // An existing file would keep its mode.
      return new OutputFile(path, await open(`${path}.partial`, 'wx', 0o600));
    } catch (error) {
      throw cannotWrite(path, error);
    }
  }

  async write(text: string): Promise<void> {
    try {
      await this.#file.writeFile(text); // From where the last one ended.
    } catch (error) {
      throw cannotWrite(this.#path, error);
    }
  }

  async finish(): Promise<void> {
    try {
      await this.#file.sync();
      await this.#file.close();
      renameDurably(`${this.#path}.partial`, this.#path);
    } catch (error) {
      throw cannotWrite(this.#path, error);
    }
  }

  async discard(): Promise<void> {
    await this.#file.close();
    await rm(`${this.#path}.partial`, { force: true });
  }
}

function cannotWrite(path: string, error: unknown): BrokerError {
  return new BrokerError('RMQ-1026', `(${path}: ${systemCodeOf(error)})`, { cause: error });
}
