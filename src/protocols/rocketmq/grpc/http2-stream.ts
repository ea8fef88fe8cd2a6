import type { IncomingHttpHeaders, ServerHttp2Stream } from 'node:http2';
import { NO_BODY } from '../remoting/command.js';
import type { RocketMqSocket } from '../socket.js';
import type { CallStream, GrpcMethod } from './call.js';
import { GRPC_STATUS, GrpcCall } from './call.js';
import { GRPC_METHODS, serveMessage, TELEMETRY_PATH } from './methods.js';
import type { Renewals } from './renewals.js';

/*
  message => is_compressed:u8 length:u32 bytes

  The events of node:http2 come between the turns of the shard. They only collect bytes here, and hand everything else to a turn.
*/

const PREFIX_BYTES = 5;
/** A send has room for its properties beside the largest body. */
const MESSAGE_BYTES_MAX = 16 * 2 ** 20;
const STREAM_BYTES = 2048;
/** A unary request must be complete within this time. */
const REQUEST_MS = 60_000;
const RESPONSE_HEADERS = { ':status': 200, 'content-type': 'application/grpc', 'grpc-accept-encoding': 'identity' };

/** The messages of one call on its HTTP/2 stream. */
export class Http2Stream implements CallStream {
  readonly headers: IncomingHttpHeaders;
  readonly #socket: RocketMqSocket;
  readonly #stream: ServerHttp2Stream;
  readonly #call: GrpcCall;
  readonly #isUnary: boolean;
  /** The start of a message. Only the first `#inputBytes` are filled. */
  #input: Buffer = NO_BODY;
  #inputBytes = 0;
  #output: Uint8Array[] = [];
  #reservedBytes = 0;
  #takesInput = true;
  #hasEnded = false;
  readonly #stopTimer: () => void;

  constructor(socket: RocketMqSocket, renewals: Renewals, stream: ServerHttp2Stream, headers: IncomingHttpHeaders) {
    const { model } = socket;
    const path = headers[':path'] ?? '';
    const method = GRPC_METHODS.get(path);
    this.headers = headers;
    this.#socket = socket;
    this.#stream = stream;
    this.#call = new GrpcCall(socket, renewals, this);
    this.#isUnary = path !== TELEMETRY_PATH;
    this.#stopTimer = model.setTimer(REQUEST_MS, () => this.end(GRPC_STATUS.deadlineExceeded, 'the request is incomplete'));
    stream.on('error', () => {}); // `close` follows.
    stream.once('close', () => this.#onClosed());
    stream.once('end', () => this.#onInputEnded());
    stream.on('data', (bytes: Buffer) => {
      if (method !== undefined && this.#takesInput) this.#onData(method, bytes);
    });
    const headerBytes = Object.values(headers).reduce((sum, value) => sum + (value?.length ?? 0), 0);
    if (method === undefined) this.end(GRPC_STATUS.unimplemented, 'the method is not implemented');
    else this.#reserve(STREAM_BYTES + headerBytes);
  }

  get isCongested(): boolean {
    return this.#stream.writableLength > 2 ** 20;
  }

  write(message: Uint8Array): void {
    const prefix = Buffer.allocUnsafe(PREFIX_BYTES);
    prefix[0] = 0;
    prefix.writeUInt32BE(message.length, 1);
    this.#output.push(prefix, message);
    if (!this.#isUnary) this.#flush();
  }

  end(status: number, message: string): void {
    const stream = this.#stream;
    this.#takesInput = false;
    if (!this.#flush()) return;
    this.#hasEnded = true;
    stream.once('wantTrailers', () => {
      if (!stream.destroyed && !stream.closed)
        stream.sendTrailers(message === '' ? { 'grpc-status': status } : { 'grpc-status': status, 'grpc-message': message });
    });
    stream.end();
  }

  /** The output counts against the socket's memory until the client has read it. @returns false if the stream takes no output. */
  #flush(): boolean {
    const stream = this.#stream;
    const bytes = Buffer.concat(this.#output);
    this.#output = [];
    if (this.#hasEnded || stream.destroyed || stream.closed || stream.writableEnded) return false;
    if (!stream.headersSent) stream.respond(RESPONSE_HEADERS, { waitForTrailers: true });
    if (bytes.length === 0 || stream.writableEnded) return true;
    if (!this.#reserve(bytes.length)) return false;
    stream.write(bytes, () => this.#unreserve(bytes.length));
    return true;
  }

  #onData(method: GrpcMethod, bytes: Buffer): void {
    if (!this.#append(bytes)) return;
    while (this.#takesInput && this.#inputBytes >= PREFIX_BYTES) {
      const end = PREFIX_BYTES + this.#input.readUInt32BE(1);
      if (this.#input[0] !== 0) this.end(GRPC_STATUS.unimplemented, 'compressed requests are not supported');
      else if (end > MESSAGE_BYTES_MAX) this.end(GRPC_STATUS.resourceExhausted, 'a request is larger than 16 MiB');
      if (!this.#takesInput || end > this.#inputBytes) return;
      const message = this.#input.subarray(PREFIX_BYTES, end);
      this.#inputBytes -= end;
      this.#input = this.#inputBytes === 0 ? NO_BODY : this.#input.subarray(end);
      this.#takesInput = !this.#isUnary;
      this.#unreserve(end);
      this.#stopTimer();
      this.#socket.model.host.later(() => serveMessage(this.#call, method, message));
    }
  }

  /** The buffer grows with the bytes that have come, and not with the length that the client has announced. */
  #append(bytes: Buffer): boolean {
    if (!this.#reserve(bytes.length)) return false;
    const length = this.#inputBytes + bytes.length;
    if (length > this.#input.length) {
      const grown = Buffer.allocUnsafe(length + this.#inputBytes);
      this.#input.copy(grown, 0, 0, this.#inputBytes);
      this.#input = grown;
    }
    this.#inputBytes += bytes.copy(this.#input, this.#inputBytes);
    return true;
  }

  #onInputEnded(): void {
    if (!this.#takesInput) return;
    if (this.#isUnary) this.end(GRPC_STATUS.invalidArgument, 'the request is incomplete');
    else this.#socket.model.host.later(() => this.#socket.enqueue(() => this.#call.end()));
  }

  #onClosed(): void {
    const { cancellation } = this.#call;
    this.#takesInput = false;
    this.#stopTimer();
    this.#unreserve(this.#reservedBytes);
    if (!cancellation.isCancelled) this.#socket.model.host.later(() => cancellation.cancel());
  }

  /** Ends the call if there is no room. */
  #reserve(bytes: number): boolean {
    const hasRoom = this.#socket.reserve(bytes);
    if (hasRoom) this.#reservedBytes += bytes;
    else this.end(GRPC_STATUS.resourceExhausted, 'too many requests are open, or their responses are not read');
    return hasRoom;
  }

  #unreserve(bytes: number): void {
    const given = Math.min(bytes, this.#reservedBytes);
    this.#reservedBytes -= given;
    this.#socket.unreserve(given);
  }
}
