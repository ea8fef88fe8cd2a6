import { createHash } from 'node:crypto';
import { systemCodeOf } from '../../../base/errors.js';
import { checksum } from '../../checksum.js';
import type { HttpHead, HttpRequest, Sink } from '../http-client.js';
import { assertFolderName, assertObjectName } from '../object-names.js';
import { type ByteRange, ObjectError, type ObjectListing, type ObjectPage, type ObjectStore, type ObjectStoreOptions } from '../ports.js';
import { addressOf, type BucketAddress } from './address.js';
import { errorOf, faultOf, parsePage, type S3Response } from './responses.js';
import { SignedClient } from './signed-client.js';

/*
  The engine for s3://bucket/prefix. Objects are far below the 5 GB that one PUT may have, so there are no multipart uploads.
  It needs s3:PutObject, s3:GetObject, s3:DeleteObject and s3:ListBucket.
*/

type Headers = Readonly<Record<string, string>>;
type Digest = (pieces: readonly Uint8Array[]) => Headers;

interface BucketRequest extends Omit<HttpRequest, 'url'> {
  /** The key or the query that follows the address of the bucket. */
  readonly target: string;
}

/** The codes with which Alibaba's OSS and Tencent's COS refuse a bucket in the path. */
const PATH_STYLE_REFUSALS = ['SecondLevelDomainForbidden', 'PathStyleDomainForbidden'];

export class S3Store implements ObjectStore {
  readonly engine = 's3';
  readonly settleMs = 0;
  readonly #bucket: string;
  readonly #prefix: string;
  readonly #client: SignedClient;
  readonly #encryption: Headers;
  /** It changes to its fallback for good if the vendor refuses a bucket in the path. */
  #address: BucketAddress;
  /** It changes to MD5 for good if the vendor rejects the CRC-32C header. */
  #digest: Digest = crc32cHeader;

  constructor(location: { readonly bucket: string; readonly prefix: string }, options: ObjectStoreOptions) {
    this.#bucket = location.bucket;
    this.#prefix = location.prefix;
    this.#address = addressOf(location.bucket, options);
    this.#encryption = encryptionHeaders(options);
    this.#client = new SignedClient(options, this.#address.region);
  }

  async put(name: string, pieces: readonly Uint8Array[], signal: AbortSignal, onSent?: () => void): Promise<void> {
    const response = await this.#put(name, pieces, {}, signal, onSent).catch((error: unknown) => this.#explainReset(error, name, signal));
    if (response.status !== 200) throw this.#errorOf(response, 'write', name);
  }

  async create(name: string, bytes: Uint8Array, signal: AbortSignal): Promise<boolean> {
    // Some vendors ignore or reject the condition. Looking first protects an existing object there too, except in a race.
    if ((await this.head(name, signal)) !== null) return false;
    let response = await this.#put(name, [bytes], { 'if-none-match': '*' }, signal);
    if (isNotImplemented(response)) response = await this.#put(name, [bytes], {}, signal);
    if (response.status !== 200 && response.status !== 412) throw this.#errorOf(response, 'create', name);
    return response.status === 200;
  }

  async get(name: string, range: ByteRange | null, take: Sink, signal: AbortSignal): Promise<void> {
    if (range?.length === 0) {
      // HTTP cannot ask for an empty range.
      if ((await this.head(name, signal)) === null) throw new ObjectError('missing', `${this.#failure('read', name)}: it does not exist.`);
      return;
    }
    let received = 0;
    const count: Sink = (piece) => {
      received += piece.length;
      if (range !== null && received > range.length) throw this.#malformed('read', name);
      take(piece);
    };
    const sinkFor = (head: HttpHead): Sink | null => {
      if (head.status !== 200 && head.status !== 206) return null;
      this.#checkRange(name, range, head);
      return count;
    };
    const headers = range === null ? {} : { range: `bytes=${range.offset}-${range.offset + range.length - 1}` };
    const response = await this.#send({ method: 'GET', target: this.#keyOf(name), headers, sinkFor }, signal);
    if (response.status !== 200 && response.status !== 206) throw this.#errorOf(response, 'read', name);
    if (range !== null && received < range.length) throw this.#malformed('read', name);
  }

  async head(name: string, signal: AbortSignal): Promise<ObjectListing | null> {
    const target = this.#keyOf(name);
    let response = await this.#send({ method: 'HEAD', target, headers: {} }, signal);
    if (response.status >= 300 && response.status < 500) {
      // The answer to HEAD has no body, so only a GET tells a missing key from a missing bucket, or an expired token from a missing right.
      response = await this.#send({ method: 'GET', target, headers: { range: 'bytes=0-0' } }, signal);
      if (response.code === 'NoSuchKey') return null;
    }
    if (response.status !== 200 && response.status !== 206) throw this.#errorOf(response, 'look up', name);
    const bytes = extentOf(response).total;
    const modifiedMs = Date.parse(response.headers['last-modified'] ?? '');
    if (Number.isNaN(bytes + modifiedMs)) throw this.#malformed('look up', name);
    return { name, bytes, modifiedMs };
  }

  async list(folder: string, next: string | null, signal: AbortSignal): Promise<ObjectPage> {
    assertFolderName(folder);
    const token = next === null ? '' : `continuation-token=${encodeURIComponent(next)}&`;
    const target = `?${token}delimiter=%2F&list-type=2&prefix=${encodeURIComponent(this.#prefix + folder)}`;
    const response = await this.#send({ method: 'GET', target, headers: {} }, signal);
    if (response.status !== 200) throw this.#errorOf(response, 'list', folder);
    const page = parsePage(response.text, this.#prefix, folder);
    if (page === null) throw this.#malformed('list', folder);
    return page;
  }

  async delete(name: string, signal: AbortSignal): Promise<void> {
    const response = await this.#send({ method: 'DELETE', target: this.#keyOf(name), headers: {} }, signal);
    if (response.status >= 300 && response.code !== 'NoSuchKey') throw this.#errorOf(response, 'delete', name);
  }

  async refusesWrongChecksum(name: string, signal: AbortSignal): Promise<boolean> {
    const headers = { ...this.#encryption, ...this.#digest([Buffer.from('right')]) };
    const response = await this.#send({ method: 'PUT', target: this.#keyOf(name), headers, body: [Buffer.from('wrong')] }, signal);
    if (response.status === 200) return false;
    if (response.status === 400) return true;
    throw this.#errorOf(response, 'write', name);
  }

  close(): void {
    this.#client.close();
  }

  async #send(request: BucketRequest, signal: AbortSignal): Promise<S3Response> {
    const { base, fallback, region } = this.#address;
    const response = await this.#client.send({ ...request, url: new URL(base + request.target) }, signal);
    if (fallback === null || !PATH_STYLE_REFUSALS.includes(response.code)) return response;
    this.#address = { base: fallback, fallback: null, region };
    return this.#send(request, signal);
  }

  async #put(
    name: string,
    body: readonly Uint8Array[],
    conditions: Headers,
    signal: AbortSignal,
    onSent?: () => void,
  ): Promise<S3Response> {
    const target = this.#keyOf(name);
    const send = (digest: Digest): Promise<S3Response> => {
      const headers = { 'content-type': 'application/octet-stream', ...this.#encryption, ...conditions, ...digest(body) };
      return this.#send({ method: 'PUT', target, headers, body, onSent }, signal);
    };
    const digest = this.#digest;
    const first = await send(digest);
    if (digest === md5Header || !mayRejectChecksumHeader(first)) return first;
    const second = await send(md5Header);
    if (second.status === 200) this.#digest = md5Header;
    return second;
  }

  /** Some servers ask for a body, and then refuse it by closing the connection, which can lose their answer. A short request gets it. */
  async #explainReset(error: unknown, name: string, signal: AbortSignal): Promise<never> {
    if (!(error instanceof ObjectError) || !['ECONNRESET', 'EPIPE'].includes(systemCodeOf(error.cause))) throw error;
    const reason = await this.head(name, signal).catch((refusal: unknown) => refusal);
    throw reason instanceof ObjectError && (reason.fault === 'credentials' || reason.fault === 'no-bucket') ? reason : error;
  }

  /** Throws unless the body will be the bytes that were asked for. */
  #checkRange(name: string, range: ByteRange | null, head: HttpHead): void {
    if (range === null) {
      if (head.status !== 200) throw this.#malformed('read', name);
      return;
    }
    const { offset, length, total } = extentOf(head);
    const end = range.offset + range.length;
    if (total < end) throw new ObjectError('damaged', `${this.#failure('read', name)}: it has ${total} bytes, but ${end} are expected.`);
    if (offset !== range.offset || length !== range.length) {
      throw new ObjectError('unavailable', `${this.#failure('read', name)}: the store did not send the range that was asked for.`);
    }
  }

  #keyOf(name: string): string {
    assertObjectName(name);
    return this.#prefix.replaceAll('=', '%3D') + name;
  }

  #failure(action: string, name: string): string {
    return `Could not ${action} s3://${this.#bucket}/${this.#prefix}${name}`;
  }

  #errorOf(response: S3Response, action: string, name: string): ObjectError {
    return errorOf(response, this.#failure(action, name), this.#address.region);
  }

  #malformed(action: string, name: string): ObjectError {
    return new ObjectError('unavailable', `${this.#failure(action, name)}: the store's answer is incomplete or is not that of S3.`);
  }
}

/** The part of the object that a response describes. What it does not say is NaN. */
function extentOf({ status, headers }: HttpHead): ByteRange & { readonly total: number } {
  if (status === 200) return { offset: 0, length: Number(headers['content-length']), total: Number(headers['content-length']) };
  const [, first, last, total] = /^bytes (\d+)-(\d+)\/(\d+|\*)$/.exec(headers['content-range'] ?? '') ?? [];
  return { offset: Number(first), length: Number(last) - Number(first) + 1, total: Number(total) };
}

/** Alibaba's OSS sends this code with the status 400, and a proxy may send the status without a code. */
function isNotImplemented({ status, code }: S3Response): boolean {
  return status === 501 || code === 'NotImplemented';
}

function mayRejectChecksumHeader(response: S3Response): boolean {
  if (isNotImplemented(response)) return true;
  return response.status === 400 && faultOf(response) === 'unavailable' && /checksum|crc32c|header/i.test(response.message);
}

/** Only writes may have these headers: S3 refuses a GET or a HEAD with them. */
function encryptionHeaders({ serverSideEncryption = 'none', kmsKeyId = '' }: ObjectStoreOptions): Headers {
  return {
    ...(serverSideEncryption !== 'none' && { 'x-amz-server-side-encryption': serverSideEncryption }),
    ...(kmsKeyId !== '' && { 'x-amz-server-side-encryption-aws-kms-key-id': kmsKeyId }),
  };
}

function crc32cHeader(pieces: readonly Uint8Array[]): Headers {
  const value = Buffer.alloc(4);
  value.writeUInt32BE(pieces.reduce((seed, piece) => checksum(piece, 0, piece.length, seed), 0));
  return { 'x-amz-checksum-crc32c': value.toString('base64') };
}

function md5Header(pieces: readonly Uint8Array[]): Headers {
  const hash = createHash('md5');
  for (const piece of pieces) hash.update(piece);
  return { 'content-md5': hash.digest('base64') };
}
