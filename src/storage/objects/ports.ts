import type { Socket } from 'node:net';

/*
  Objects in a store that is not the local disk. There are two ports:

    ObjectStore      one engine: S3, WebHDFS or a folder. Each call is one attempt. It is used on the storage thread
    RemoteStorage    what the journal sees from a shard's thread. The storage thread adds deadlines, retries, verification and a disk cache

  A name is relative to the store's URL. It has lower-case letters, digits, `.`, `-` and `/`, and no name is a folder of another.
*/

/**
 * unavailable: the store is down, overloaded or cut an answer short. timeout: it did not answer in time. credentials: they are missing, wrong or
 * expired. denied: they lack a right. no-bucket: the bucket or folder does not exist. missing: the object does not exist. damaged: the bytes
 * are not those that were written. foreign: the store belongs to another broker. not-configured: this node has no `storage.remote.url`.
 */
export type ObjectFault =
  'unavailable' | 'timeout' | 'credentials' | 'denied' | 'no-bucket' | 'missing' | 'damaged' | 'foreign' | 'not-configured';

/** Its message is a sentence for operators, and never has a secret. */
export class ObjectError extends Error {
  override readonly name = 'ObjectError';
  readonly fault: ObjectFault;

  constructor(fault: ObjectFault, message: string, options?: { cause?: unknown }) {
    super(message, options);
    this.fault = fault;
  }
}

export interface ObjectListing {
  readonly name: string;
  readonly bytes: number;
  /** By the store's clock, in milliseconds since the epoch. */
  readonly modifiedMs: number;
}

export interface ObjectPage {
  readonly objects: readonly ObjectListing[];
  /** Continues the list; null after the last page. */
  readonly next: string | null;
}

export interface ByteRange {
  readonly offset: number;
  readonly length: number;
}

/** Every call rejects with an ObjectError: `timeout` if its signal is aborted. It settles only when the engine no longer uses the caller's bytes. */
export interface ObjectStore {
  readonly engine: 's3' | 'webhdfs' | 'file';
  /** A stored object may not be on the store's disks for this long, so the local copy is kept meanwhile. */
  readonly settleMs: number;
  /**
   * Stores the pieces as one object, which appears whole or not at all. It may be repeated with the same bytes.
   * @param onSent is called whenever the kernel has taken more of the bytes.
   */
  put(name: string, pieces: readonly Uint8Array[], signal: AbortSignal, onSent?: () => void): Promise<void>;
  /** Stores the object unless one of that name exists. @returns false if one does. */
  create(name: string, bytes: Uint8Array, signal: AbortSignal): Promise<boolean>;
  /**
   * Hands the bytes to `take` in order. The pieces are the caller's. It resolves only if all bytes came.
   * @param range null for the whole object. An object that ends before the range does is `damaged`.
   */
  get(name: string, range: ByteRange | null, take: (piece: Uint8Array) => void, signal: AbortSignal): Promise<void>;
  /** Null if the object does not exist. */
  head(name: string, signal: AbortSignal): Promise<ObjectListing | null>;
  /** The objects directly in a folder, whose name ends with `/`, in any order. A folder that does not exist is empty. */
  list(folder: string, next: string | null, signal: AbortSignal): Promise<ObjectPage>;
  /** An object that does not exist counts as deleted. */
  delete(name: string, signal: AbortSignal): Promise<void>;
  /** For the probe, in engines that send checksums: writes a small object with a wrong one. If that is not refused, the object exists. */
  refusesWrongChecksum?(name: string, signal: AbortSignal): Promise<boolean>;
  /** Closes an existing folder to other accounts, in engines that keep their objects in files of this machine. */
  makePrivate?(folder: string, signal: AbortSignal): Promise<void>;
  /** Ends its connections. */
  close(): void;
}

/** Starts a connection, with TLS if `isSecure`. Its error becomes the cause of an ObjectError. */
export type Dial = (host: string, port: number, isSecure: boolean) => Promise<Socket>;

/** Where a store is, and who we are there. An empty text means that nothing was set. */
export interface ObjectStoreOptions {
  /** `s3://bucket/prefix`, `webhdfs://host:port/path`, `swebhdfs://host:port/path` or `file:///path`. */
  readonly url: string;
  /** The address of an S3-compatible server. */
  readonly endpoint: string;
  readonly region: string;
  /** Whether the bucket is in the path or in the host name. The default is `auto`: see s3/address.ts. */
  readonly addressing?: 'auto' | 'path' | 'virtual';
  /** The value of `x-amz-server-side-encryption`. The default is `none`, which leaves encryption to the bucket. */
  readonly serverSideEncryption?: string;
  readonly kmsKeyId?: string;
  /** The URL of an HTTP proxy, which may contain a password. */
  readonly proxy?: string;
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
  /** Whether credentials may be asked of the instance's metadata address. */
  readonly asksInstance: boolean;
  /** The user name and the delegation token for HDFS. */
  readonly user: string;
  readonly token: string;
  /** PEM text of authorities that are trusted instead of Node's. */
  readonly authorities: string;
  /** The process's environment variables whose names begin with `AWS_`, `HOME` and `UV_THREADPOOL_SIZE`. */
  readonly environment: Readonly<Record<string, string>>;
  /** Opens every connection to S3. `authorities` and `proxy` are then not used. */
  readonly dial?: Dial;
}

export interface StoredObject {
  readonly name: string;
  readonly bytes: number;
  /** CRC-32C of all its bytes. */
  readonly checksum: number;
}

/** A range of an object that has a checksum of its own. */
export interface ObjectRange extends ByteRange {
  readonly name: string;
  /** CRC-32C of the range. */
  readonly checksum: number;
  /** The reader will probably go on up to this position of the object. */
  readonly aheadTo: number;
}

/**
 * Every call settles within two minutes, except that `upload`, `verify` and `read` go on for up to an hour while their bytes flow. A call
 * rejects only with an ObjectError, and the caller may then try again.
 */
export interface RemoteStorage {
  /** See `ObjectStore.settleMs`. */
  readonly settleMs: number;
  /** False while the store belongs to another broker, which may delete any object, and until that was first checked. Absent means true. */
  readonly mayEvict?: boolean;
  /**
   * Stores an object, reads all of it back, and resolves if that gave the same bytes. After a rejection the object may exist.
   * @param pieces each has an ArrayBuffer of its own, which the caller gives away, or is in shared memory that it leaves alone until the end.
   */
  upload(name: string, pieces: readonly Uint8Array[]): Promise<StoredObject>;
  /** The checked bytes of the range, in memory that is the caller's. They may come from the disk cache. */
  load(range: ObjectRange): Promise<Uint8Array>;
  /** Reads the whole object from the store, and rejects with `missing` or `damaged` unless it is as described. */
  verify(object: StoredObject): Promise<void>;
  /** A whole object from the store, unchecked. Null if it does not exist. */
  read(name: string): Promise<Uint8Array | null>;
  list(folder: string, next: string | null): Promise<ObjectPage>;
  /** Deletes nothing unless the store was found to be this cluster's within the last minute. */
  remove(name: string): Promise<void>;
}
