/* The addon's interface for TLS contexts and for sockets that are not connections yet. See native-bindings/src/arrivals.h. */

export interface NativeTlsOptions {
  /** Certificate chains and keys as PEM. The first pair is the default; the others are chosen by their host, in lower case. */
  readonly keyPairs: readonly { readonly host: string; readonly cert: string; readonly key: string }[];
  readonly preSharedKeys: readonly { readonly identity: string; readonly key: Uint8Array }[];
  readonly verify: 'none' | 'optional' | 'required';
  readonly ca: string;
  readonly crl: string;
  readonly versionMin: '1.2' | '1.3';
  readonly versionMax: '1.2' | '1.3';
  /** The ciphers of TLS 1.2. Without any, that version is not offered. */
  readonly cipherList: string;
  /** The ciphers of TLS 1.3. Without any, OpenSSL's defaults apply. */
  readonly cipherSuites: string;
  /** Protocol names, each behind a byte with its length. */
  readonly alpn: Uint8Array;
  /** 80 bytes. */
  readonly ticketKeys: Uint8Array;
  /** The most plaintext in a record that is sent after the handshake: 512 to 16,384. */
  readonly recordBytesMax: number;
}

/** An opaque handle. */
export type NativeTlsContext = object;

export interface NativeHandshake {
  readonly isOpen: boolean;
  /** OpenSSL's reason for a failure. It is empty if the connection ended. */
  readonly failure: string;
  /** Why the client's certificate was refused, or empty. */
  readonly certificateFailure: string;
  /** The known pre-shared key that the client named, or empty. An open session has proven that it has the key. */
  readonly pskIdentity: string;
  /** The client's verified certificate as DER. */
  readonly certificate?: Uint8Array;
  /** The other certificates that the client has sent, as unverified DER. A resumed session has none. */
  readonly issuers: readonly Uint8Array[];
  readonly isResumed: boolean;
}

/** The length of the array in which ready sockets are reported. */
export const ARRIVALS_BATCH = 64;

/** Sockets are named by their descriptors. Only `interrupt` may name one whose handshake is running. */
export interface NativeArrivals {
  /** Takes the ownership of a socket, and returns the address and port of its peer. */
  add(descriptor: number): [string, number];
  /** Has the socket reported once, when it is ready. Returns false if it is broken. */
  watch(descriptor: number): boolean;
  /** Copies raw bytes and leaves them in the socket. Returns their number, which may be 0, or -1 if the connection has ended. */
  peek(descriptor: number, to: Uint8Array): number;
  /** Like `peek`, but consumes and decrypts. After a handshake `to` must be longer than 16 KiB. */
  read(descriptor: number, to: Uint8Array): number;
  /** Sends up to 16 KiB. `isLast` ends the output. */
  respond(descriptor: number, bytes: Uint8Array, isLast: boolean): void;
  /**
   * Has the socket reported when its handshake has ended. Before that, `~descriptor` is reported once if the handshake has to wait for
   * the client. Returns false if the system refused the thread.
   */
  startTls(descriptor: number, context: NativeTlsContext): boolean;
  /**
   * Turns on permessage-deflate for the WebSocket that the socket becomes. Returns false if that would take the connections that have
   * arrived here above `memoryBytesMax`, or if the runtime exports no zlib.
   */
  startDeflate(
    descriptor: number,
    serverWindowBits: number,
    clientWindowBits: number,
    keepsContext: boolean,
    messageBytesMax: number,
    memoryBytesMax: number,
  ): boolean;
  /** Makes a running handshake fail. */
  interrupt(descriptor: number): void;
  handshakeOf(descriptor: number): NativeHandshake;
  /** Closes one socket. */
  drop(descriptor: number): void;
  /** Closes all sockets and ends the handshake thread. */
  close(): void;
}
