import { assert } from '../../base/assert.js';
import type { NativeTlsContext } from '../../native/arrivals.js';
import type { HandshakeFailure, HeaderReason, ListenerEvents } from '../listener-events.js';
import type { ConnectionId, ConnectionOptions, PeerFacts } from '../ports.js';
import { HEADER_MS_MAX, type ProxyRules } from '../proxy-gate.js';
import { PROXY_HEADER_BYTES_MAX, parseProxyHeader } from '../proxy-protocol.js';
import type { TrustVersion } from '../tls/client-trust.js';
import { HANDSHAKE_RECORD } from '../tls/detect-tls.js';
import { classifyFailure } from '../tls/handshake-failure.js';
import { type HandshakeCandidate, HandshakeQueue, QUEUE_TIMEOUT } from '../tls/handshake-queue.js';
import type { TlsMaterial } from '../tls/material.js';
import { nativeContextOf } from '../tls/native-context.js';
import { parseDerCertificate, peerCertificateOf } from '../tls/peer-certificate.js';
import type { TlsGateOptions } from '../tls/tls-gate.js';
import type { DeflateAgreement } from '../websocket/deflate-offer.js';
import { HEADER_BYTES_MAX } from '../websocket/engine.js';
import { answerUpgrade, refusalText, type UpgradeRules } from '../websocket/upgrade.js';
import type { ArrivalHandler, Arrivals } from './arrivals.js';

export interface CompressionLimits {
  /** The longest message of a client, after inflating. */
  readonly messageBytesMax: number;
  /** Memory for all compressing connections that this shard has accepted, on any listener. */
  readonly memoryBytesMax: number;
}

/** The steps that a listener does not have are null. */
export interface NativeGateOptions {
  readonly proxy: ProxyRules | null;
  readonly tls: TlsGateOptions | null;
  /** Whether a client of a TLS listener may also speak plain text. */
  readonly takesPlainText: boolean;
  readonly webSocket: {
    readonly rules: UpgradeRules;
    readonly timeoutMs: number;
    /** Returns the limits for a new connection, which a reload may change. Null if the listener does not compress. */
    readonly compression: (() => CompressionLimits) | null;
  } | null;
  readonly connection: ConnectionOptions;
  readonly events: ListenerEvents;
  readonly nowMs: () => number;
  readonly onOpen: (connection: ConnectionId, peer: PeerFacts) => void;
}

/** The time in which a client must read the refusal of its HTTP request and close. */
const LINGER_MS = 2000;
const TIMEOUT: HandshakeFailure = { reason: 'timeout' };
const HEAD_END = '\r\n\r\n';
const NO_BYTES: Buffer = Buffer.alloc(0);

/**
 * Takes the accepted sockets of one listener through the steps that come before its protocol, and gives them to the native reactor:
 *
 *   PROXY header --> first byte --> queue --> TLS handshake (on another thread) --> HTTP upgrade --> connection
 */
export class NativeGate {
  readonly #arrivals: Arrivals;
  readonly #options: NativeGateOptions;
  readonly #tls: TlsStep | null;

  constructor(arrivals: Arrivals, options: NativeGateOptions) {
    const { tls } = options;
    this.#arrivals = arrivals;
    this.#options = options;
    this.#tls = tls === null ? null : { options: tls, queue: new HandshakeQueue(tls), files: null };
  }

  /** The number of sockets that wait for their handshake or are in it. */
  get waiting(): number {
    return this.#tls?.queue.size ?? 0;
  }

  /** The number of handshakes that wait for their clients. */
  get stalled(): number {
    return this.#tls?.queue.stalled ?? 0;
  }

  /** Running handshakes end with the material with which they began. */
  setMaterial(material: TlsMaterial): void {
    const tls = this.#tls;
    if (tls === null) return;
    const context = nativeContextOf(material, tls.options, tls.options.alpn);
    tls.files = { context, trusted: tls.options.trust.setMaterial(material, tls.options) };
    tls.queue.open();
  }

  accept(descriptor: number): void {
    new Arrival(descriptor, this.#arrivals, this.#options, this.#tls).begin();
  }

  /** Call it about twice a second. */
  advance(): void {
    this.#tls?.queue.advance();
  }
}

/** The options, handshake queue and certificate files that all new sockets of a TLS listener share. */
interface TlsStep {
  readonly options: TlsGateOptions;
  readonly queue: HandshakeQueue;
  /** Null until the listener has a certificate. */
  files: { readonly context: NativeTlsContext; readonly trusted: TrustVersion } | null;
}

type Step = 'proxy' | 'first-byte' | 'queued' | 'handshake' | 'interrupted' | 'upgrade' | 'lingering';

/** One socket on its way through the steps. Each step has a deadline that further bytes do not extend. */
class Arrival implements ArrivalHandler, HandshakeCandidate {
  deadlineMs = 0;
  readonly #descriptor: number;
  readonly #arrivals: Arrivals;
  readonly #options: NativeGateOptions;
  readonly #tlsStep: TlsStep | null;
  /** The files with which the handshake began; null before that. */
  #trusted: TrustVersion | null = null;
  /** Why the handshake was interrupted. */
  #interruption: HandshakeFailure = TIMEOUT;
  #step: Step = 'proxy';
  #peer: PeerFacts;
  /** The part of the PROXY header or of the HTTP request that earlier reads brought. */
  #received: Buffer = NO_BYTES;

  constructor(descriptor: number, arrivals: Arrivals, options: NativeGateOptions, tls: TlsStep | null) {
    this.#descriptor = descriptor;
    this.#arrivals = arrivals;
    this.#options = options;
    this.#tlsStep = tls;
    const [address, port] = arrivals.add(descriptor, this);
    this.#peer = { address, port, isEncrypted: false, certificate: null, pskIdentity: '' };
  }

  get address(): string {
    return this.#peer.address;
  }

  begin(): void {
    const { proxy } = this.#options;
    const refusal = proxy?.refusalOf(this.#peer.address) ?? null;
    if (refusal !== null) this.#refuseHeader(refusal);
    else if (proxy !== null) this.#waitFor('proxy', HEADER_MS_MAX);
    else this.#beginTls();
  }

  onReady(): void {
    if (this.#step === 'proxy') this.#readProxyHeader();
    else if (this.#step === 'first-byte') this.#readFirstByte();
    else if (this.#step === 'handshake') this.#endHandshake();
    else if (this.#step === 'interrupted') this.#failHandshake(this.#interruption);
    else if (this.#step === 'upgrade') this.#readRequest();
    else this.#discardInput();
  }

  onWaitingForPeer(): void {
    this.#tls.queue.onWaitingForPeer(this);
  }

  onDeadline(): void {
    switch (this.#step) {
      case 'proxy':
        this.#refuseHeader('timeout');
        return;
      case 'first-byte':
        // A client of a plain-text protocol may connect before it has anything to say, which is no failure of TLS.
        if (this.#options.takesPlainText) this.#drop();
        else this.#failHandshake(TIMEOUT);
        return;
      case 'queued':
        this.#failHandshake(QUEUE_TIMEOUT);
        return;
      case 'handshake':
      case 'interrupted':
        this.#interrupt();
        return;
      case 'upgrade':
        this.#options.events.onWebSocketRefused('the request did not arrive in time', this.#peer.address);
        this.#drop();
        return;
      case 'lingering':
        this.#drop();
    }
  }

  setDeadline(atMs: number): void {
    this.deadlineMs = atMs;
  }

  startHandshake(): void {
    const { files } = this.#tls;
    assert(files !== null, 'the queue opens when the listener has a certificate');
    this.#trusted = files.trusted;
    this.#step = 'handshake';
    if (this.#arrivals.sockets.startTls(this.#descriptor, files.context)) return;
    this.#failHandshake({ reason: 'too-many', detail: 'the system has no room for the handshake thread or its sockets' });
  }

  refuse(failure: HandshakeFailure): void {
    if (this.#step === 'handshake') {
      this.#interruption = failure;
      this.#interrupt();
    } else if (this.#step !== 'interrupted') {
      this.#failHandshake(failure);
    }
  }

  get #tls(): TlsStep {
    assert(this.#tlsStep !== null, 'only a TLS listener has handshakes');
    return this.#tlsStep;
  }

  /** The handshake thread has the socket, so it can be closed only when that thread reports the failure. */
  #interrupt(): void {
    this.#step = 'interrupted';
    this.#arrivals.sockets.interrupt(this.#descriptor);
  }

  /** Consumes only the header, because the next step reads the socket itself. */
  #readProxyHeader(): void {
    const { sockets, buffer } = this.#arrivals;
    const { proxy, events } = this.#options;
    assert(proxy !== null, 'only a listener behind a proxy reads its header');
    const before = this.#received.length;
    const length = sockets.peek(this.#descriptor, buffer.subarray(0, PROXY_HEADER_BYTES_MAX - before));
    if (length < 0) {
      this.#refuseHeader('closed');
      return;
    }
    this.#received = Buffer.concat([this.#received, buffer.subarray(0, length)]);
    const header = parseProxyHeader(this.#received, proxy.versions);
    if (header === 'more') {
      if (length > 0) sockets.read(this.#descriptor, buffer.subarray(0, length));
      this.#watch();
    } else if ('fault' in header) {
      this.#refuseHeader('malformed');
    } else {
      sockets.read(this.#descriptor, buffer.subarray(0, header.length - before));
      events.onHeaderAccepted();
      this.#received = NO_BYTES;
      this.#peer = { ...this.#peer, ...header.source };
      this.#beginTls();
    }
  }

  #beginTls(): void {
    const tls = this.#tlsStep;
    if (tls === null) this.#beginUpgrade();
    else if (tls.queue.expect(this)) this.#waitFor('first-byte', tls.options.handshakeTimeoutMs);
  }

  #readFirstByte(): void {
    const { sockets, buffer } = this.#arrivals;
    const { takesPlainText, events } = this.#options;
    const length = sockets.peek(this.#descriptor, buffer.subarray(0, 1));
    if (length < 0) {
      if (!takesPlainText) events.onClosedBeforeHandshake();
      this.#drop();
    } else if (length === 0) {
      this.#watch();
    } else if (takesPlainText && buffer[0] !== HANDSHAKE_RECORD) {
      this.#tls.queue.remove(this);
      this.#beginUpgrade();
    } else {
      this.#step = 'queued';
      this.#tls.queue.enqueue(this);
    }
  }

  #endHandshake(): void {
    const result = this.#arrivals.sockets.handshakeOf(this.#descriptor);
    if (!result.isOpen) {
      this.#failHandshake(classifyFailure(result));
      return;
    }
    assert(this.#trusted !== null, 'a handshake that has ended had begun');
    const { options, queue } = this.#tls;
    const { pskIdentity } = result;
    const shown = result.certificate === undefined ? null : parseDerCertificate(result.certificate);
    const proof = { certificate: shown, issuers: result.isResumed ? null : result.issuers, pskIdentity };
    const verdict = options.trust.admit(this.#trusted, proof, Date.now());
    if ('failure' in verdict) {
      this.#failHandshake(verdict.failure);
      return;
    }
    queue.remove(this, true);
    this.#options.events.onHandshakeDone();
    const certificate = shown === null ? null : peerCertificateOf(shown, options.identityFrom);
    this.#peer = { ...this.#peer, isEncrypted: true, certificate, pskIdentity, ...verdict };
    this.#beginUpgrade();
  }

  #beginUpgrade(): void {
    const { webSocket } = this.#options;
    if (webSocket === null) this.#open(this.#peer, null);
    else this.#waitFor('upgrade', webSocket.timeoutMs);
  }

  #readRequest(): void {
    const { sockets, buffer } = this.#arrivals;
    const length = sockets.read(this.#descriptor, buffer);
    if (length < 0) {
      this.#drop();
      return;
    }
    const searched = Math.max(0, this.#received.length - HEAD_END.length);
    const bytes = Buffer.concat([this.#received, buffer.subarray(0, length)]);
    const end = bytes.indexOf(HEAD_END, searched, 'latin1');
    if (bytes.length > 0 && !/[A-Z]/.test(String.fromCharCode(bytes[0]))) {
      this.#refuseRequest('400 Bad Request', 'the client does not speak HTTP');
    } else if ((end < 0 ? bytes.length : end) > HEADER_BYTES_MAX) {
      this.#refuseRequest('431 Request Header Fields Too Large', `the headers are longer than ${HEADER_BYTES_MAX} bytes`);
    } else if (end < 0) {
      this.#received = bytes;
      this.#watch();
    } else {
      this.#answerRequest(bytes, end + HEAD_END.length);
    }
  }

  #answerRequest(bytes: Buffer, headBytes: number): void {
    const { webSocket } = this.#options;
    assert(webSocket !== null, 'only a WebSocket listener reads requests');
    const { rules, compression } = webSocket;
    const startDeflate =
      compression === null ? null : (agreement: DeflateAgreement): boolean => this.#startDeflate(agreement, compression());
    const { response, peer } = answerUpgrade(bytes.toString('latin1', 0, headBytes), rules, this.#peer, startDeflate);
    if (peer === null) {
      this.#endWith(response);
      return;
    }
    this.#arrivals.sockets.respond(this.#descriptor, Buffer.from(response, 'latin1'), false);
    this.#open(peer, bytes.subarray(headBytes));
  }

  #startDeflate({ serverWindowBits, clientWindowBits, keepsContext }: DeflateAgreement, limits: CompressionLimits): boolean {
    const { sockets } = this.#arrivals;
    const { messageBytesMax, memoryBytesMax } = limits;
    const isStarted = sockets.startDeflate(
      this.#descriptor,
      serverWindowBits,
      clientWindowBits,
      keepsContext,
      messageBytesMax,
      memoryBytesMax,
    );
    if (!isStarted) this.#options.events.onCompressionDeclined(this.#peer.address);
    return isStarted;
  }

  #refuseRequest(status: string, cause: string): void {
    this.#options.events.onWebSocketRefused(cause, this.#peer.address);
    this.#endWith(refusalText({ status, headers: [], body: `Refused: ${cause}.` }));
  }

  /** Closing a socket that still receives would send a reset, which could destroy the response on its way. */
  #endWith(response: string): void {
    this.#received = NO_BYTES;
    this.#arrivals.sockets.respond(this.#descriptor, Buffer.from(response, 'latin1'), true);
    this.#waitFor('lingering', LINGER_MS);
  }

  #discardInput(): void {
    if (this.#arrivals.sockets.read(this.#descriptor, this.#arrivals.buffer) < 0) this.#drop();
    else this.#watch();
  }

  #open(peer: PeerFacts, webSocketBytes: Uint8Array | null): void {
    const connection = this.#arrivals.adopt(this.#descriptor, webSocketBytes, this.#options.connection);
    if (connection >= 0) this.#options.onOpen(connection, peer);
  }

  #waitFor(step: Step, timeoutMs: number): void {
    this.#step = step;
    this.deadlineMs = this.#options.nowMs() + timeoutMs;
    this.#watch();
  }

  #watch(): void {
    if (!this.#arrivals.sockets.watch(this.#descriptor)) this.#drop();
  }

  #refuseHeader(reason: HeaderReason): void {
    this.#options.events.onHeaderRefused(reason, this.#peer.address);
    this.#drop();
  }

  #failHandshake(failure: HandshakeFailure): void {
    this.#options.events.onHandshakeFailed(failure, this.#peer.address);
    this.#drop();
  }

  #drop(): void {
    this.#arrivals.drop(this.#descriptor);
    this.#tlsStep?.queue.remove(this);
  }
}
