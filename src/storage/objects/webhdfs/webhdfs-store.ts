import type { HttpHead, HttpResponse, Sink } from '../http-client.js';
import { assertFolderName, assertObjectName, isObjectName, temporaryNameOf } from '../object-names.js';
import { type ByteRange, ObjectError, type ObjectListing, type ObjectPage, type ObjectStore, type ObjectStoreOptions } from '../ports.js';
import { NameNodes, type Operation } from './name-nodes.js';
import { errorOf, type FileStatus, faultOf, parseBoolean, parseDirectoryPage, parseStatus } from './responses.js';

/*
  The engine for webhdfs:// and swebhdfs://. A file of HDFS is visible while it is written, so it gets its name by a rename.

  As with a bucket, the root folder must exist. HDFS would create it with the first file, and a mistyped or deleted folder would then look
  like an empty store.
*/

/** A closed file is not on the data nodes' disks unless the cluster sets dfs.datanode.synconclose, and WebHDFS has no hsync. */
const SETTLE_MS: number = 60 * 60_000;

export class WebHdfsStore implements ObjectStore {
  readonly engine = 'webhdfs';
  readonly settleMs: number = SETTLE_MS;
  readonly #root: string;
  readonly #token: string;
  readonly #nodes: NameNodes;

  constructor(location: { readonly nameNodes: readonly string[]; readonly path: string }, options: ObjectStoreOptions) {
    this.#root = location.path;
    this.#token = options.token;
    this.#nodes = new NameNodes(location.nameNodes, options);
  }

  async put(name: string, pieces: readonly Uint8Array[], signal: AbortSignal, onSent?: () => void): Promise<void> {
    // HttpFS ignores the option and keeps an existing file. That file is from an earlier attempt with the same bytes.
    const existing = await this.#write(name, pieces, { renameoptions: 'OVERWRITE' }, signal, onSent);
    if (existing !== null && existing.bytes !== pieces.reduce((sum, piece) => sum + piece.length, 0)) {
      throw new ObjectError('damaged', `${this.#failure('write', name)}: a file of another size has that name.`);
    }
  }

  async create(name: string, bytes: Uint8Array, signal: AbortSignal): Promise<boolean> {
    return (await this.#write(name, [bytes], {}, signal)) === null;
  }

  async get(name: string, range: ByteRange | null, take: Sink, signal: AbortSignal): Promise<void> {
    assertObjectName(name);
    let received = 0;
    const count: Sink = (piece) => {
      received += piece.length;
      if (range !== null && received > range.length) throw this.#malformed('read', name);
      take(piece);
    };
    const query = { op: 'OPEN', ...(range !== null && { offset: String(range.offset), length: String(range.length) }) };
    const sinkFor = ({ status }: HttpHead): Sink | null => (status === 200 ? count : null);
    const response = await this.#sendUnlessAbsent('read', name, { method: 'GET', query, sinkFor }, signal);
    if (response === null) throw new ObjectError('missing', `${this.#failure('read', name)}: it does not exist.`);
    if (range === null || received === range.length) return;
    // Only the name node's length tells a short file from a gateway that ended its answer early.
    const end = range.offset + range.length;
    const listing = await this.head(name, signal);
    if (listing === null || listing.bytes >= end) throw this.#malformed('read', name);
    throw new ObjectError('damaged', `${this.#failure('read', name)}: it has ${listing.bytes} bytes, but ${end} are expected.`);
  }

  async head(name: string, signal: AbortSignal): Promise<ObjectListing | null> {
    assertObjectName(name);
    const response = await this.#sendUnlessAbsent('look up', name, { method: 'GET', query: { op: 'GETFILESTATUS' } }, signal);
    if (response === null) return null;
    const status = parseStatus(response.text);
    if (status === null) throw this.#malformed('look up', name);
    return status.type === 'FILE' ? listingOf(name, status) : null;
  }

  async list(folder: string, next: string | null, signal: AbortSignal): Promise<ObjectPage> {
    assertFolderName(folder);
    // Hadoop's manual writes `startAfter`, but version 3.5 ignores the parameter unless it is in lower case.
    const query = { op: 'LISTSTATUS_BATCH', ...(next !== null && { startafter: next }) };
    const response = await this.#sendUnlessAbsent('list', folder, { method: 'GET', query }, signal);
    if (response === null) return { objects: [], next: null };
    const page = parseDirectoryPage(response.text);
    // A page that repeats the end of the previous one would make the caller list for ever.
    if (page === null || page.entries.some(({ pathSuffix }) => pathSuffix === next)) throw this.#malformed('list', folder);
    const files = page.entries.filter(({ type, pathSuffix }) => type === 'FILE' && isObjectName(pathSuffix));
    return {
      objects: files.map((status) => listingOf(folder + status.pathSuffix, status)),
      next: page.remaining > 0 ? (page.entries.at(-1)?.pathSuffix ?? null) : null,
    };
  }

  async delete(name: string, signal: AbortSignal): Promise<void> {
    assertObjectName(name);
    const response = await this.#sendUnlessAbsent('delete', name, { method: 'DELETE', query: { op: 'DELETE' } }, signal);
    if (response === null || parseBoolean(response.text) === true) return;
    if ((await this.head(name, signal)) !== null) throw new ObjectError('unavailable', `${this.#failure('delete', name)}: HDFS kept it.`);
  }

  close(): void {
    this.#nodes.close();
  }

  /** @returns null if the new file got the name, or else the file that has it. */
  async #write(
    name: string,
    body: readonly Uint8Array[],
    renaming: Operation['query'],
    signal: AbortSignal,
    onSent?: () => void,
  ): Promise<ObjectListing | null> {
    assertObjectName(name);
    await this.#requireRoot(signal);
    const path = this.#root + temporaryNameOf(name);
    let isRenamed = false;
    try {
      const created = await this.#nodes.send({ method: 'PUT', path, query: { op: 'CREATE', overwrite: 'false' }, body, onSent }, signal);
      if (created.status !== 201) throw this.#writeErrorOf(created, name);
      const query = { op: 'RENAME', destination: this.#root + name, ...renaming };
      const renamed = await this.#nodes.send({ method: 'PUT', path, query }, signal);
      if (renamed.status !== 200) throw this.#writeErrorOf(renamed, name);
      // A rename with options answers with an empty body. One without answers 200 even if it did nothing.
      isRenamed = parseBoolean(renamed.text) ?? (renamed.text === '' && 'renameoptions' in renaming);
      if (isRenamed) return null;
      const existing = await this.head(name, signal);
      if (existing === null)
        throw new ObjectError('unavailable', `${this.#failure('write', name)}: HDFS did not rename the temporary file.`);
      return existing;
    } finally {
      // If this fails too, the temporary file is collected as an orphan.
      if (!isRenamed) await this.#nodes.send({ method: 'DELETE', path, query: { op: 'DELETE' } }, signal).catch(() => undefined);
    }
  }

  /** A temporary file that has vanished does not mean that an object is missing. */
  #writeErrorOf(response: HttpResponse, name: string): ObjectError {
    const error = errorOf(response, this.#failure('write', name), this.#token);
    return error.fault === 'missing' ? new ObjectError('unavailable', error.message) : error;
  }

  /** @returns a response with status 200, or null if the file is absent although the root folder is present. */
  async #sendUnlessAbsent(
    action: string,
    name: string,
    operation: Omit<Operation, 'path'>,
    signal: AbortSignal,
  ): Promise<HttpResponse | null> {
    const response = await this.#nodes.send({ ...operation, path: this.#root + name }, signal);
    if (response.status === 200) return response;
    if (faultOf(response) !== 'missing') throw errorOf(response, this.#failure(action, name), this.#token);
    await this.#requireRoot(signal);
    return null;
  }

  async #requireRoot(signal: AbortSignal): Promise<void> {
    const response = await this.#nodes.send({ method: 'GET', path: this.#root, query: { op: 'GETFILESTATUS' } }, signal);
    if (response.status === 200) {
      const status = parseStatus(response.text);
      if (status === null) throw this.#malformed('look up', '');
      if (status.type === 'DIRECTORY') return;
    } else if (faultOf(response) !== 'missing') {
      throw errorOf(response, this.#failure('look up', ''), this.#token);
    }
    throw new ObjectError('no-bucket', `The folder ${this.#root} does not exist in HDFS. Create it with "hdfs dfs -mkdir -p".`);
  }

  #failure(action: string, name: string): string {
    return `Could not ${action} ${this.#root}${name}`;
  }

  #malformed(action: string, name: string): ObjectError {
    return new ObjectError('unavailable', `${this.#failure(action, name)}: the answer is incomplete or is not that of WebHDFS.`);
  }
}

function listingOf(name: string, status: FileStatus): ObjectListing {
  return { name, bytes: status.length, modifiedMs: status.modificationTime };
}
