import { createHmac } from 'node:crypto';
import type { BinaryReader, BinaryWriter } from '@bufbuild/protobuf/wire';
import type { Identity } from '../../../auth/ports.js';
import { isForwarded } from '../../../base/forwarded-request.js';
import type { Task } from '../../../base/task.js';
import { BoundedReader } from '../../../wire/bounded-protobuf.js';
import { CLIENT_ID_LENGTH_MAX } from '../model/clients.js';
import type { RequestCredentials } from '../model/logins.js';
import { isSameSignature } from '../model/logins.js';
import { Refusal } from '../model/refusal.js';
import { Cancellation } from '../model/request-tasks.js';
import type { Session } from '../model/session.js';
import type { RocketMqModel } from '../model/shard-model.js';
import type { RocketMqSocket } from '../socket.js';
import type { Resource, Status, Time } from './generated/messaging.js';
import type { Renewals } from './renewals.js';

const AUTHORIZATION = /Credential=([^,]*),.*Signature=([\dA-Fa-f]*)/;
const HEADER_LENGTH_MAX = 1024;
const TIMEOUT_UNITS_MS: Readonly<Record<string, number>> = { H: 3_600_000, M: 60_000, S: 1000, m: 1, u: 1e-3, n: 1e-6 };

export const OK: Status = { code: 20_000, message: 'OK' };
const MULTIPLE_RESULTS: Status = { code: 30_000, message: 'MULTIPLE_RESULTS' };

/** The statuses of gRPC itself. RocketMQ's own are in the messages. */
export const GRPC_STATUS = { ok: 0, invalidArgument: 3, deadlineExceeded: 4, resourceExhausted: 8, unimplemented: 12 } as const;

interface Codec<Message> {
  encode(message: Message): BinaryWriter;
  decode(reader: BinaryReader): Message;
}

/** One HTTP/2 stream, as a call uses it. */
export interface CallStream {
  readonly headers: Readonly<Record<string, unknown>>;
  /** The client has not read what was written before. */
  readonly isCongested: boolean;
  write(message: Uint8Array): void;
  end(status: number, message: string): void;
}

/** Serves one message of a call. A refusal that it throws becomes the response. */
export type GrpcMethod = (call: GrpcCall, message: Buffer) => Task<void>;

/** Bytes in the result are views of the input. */
export function decodeMessage<Message>(codec: Codec<Message>, bytes: Buffer): Message {
  try {
    return codec.decode(new BoundedReader(bytes));
  } catch (error) {
    throw new Refusal('bad-request', `the request cannot be decoded: ${error instanceof Error ? error.message : 'it is malformed'}`);
  }
}

export function statusOf(outcome: unknown): Status {
  return outcome instanceof Refusal ? { code: outcome.grpcCode, message: outcome.message } : OK;
}

/** The status of a response that has one for each entry. */
export function overallStatusOf(outcomes: readonly unknown[]): Status {
  const [first = OK, ...others] = outcomes.map(statusOf);
  return others.every(({ code }) => code === first.code) ? first : MULTIPLE_RESULTS;
}

export function millisecondsOf(time: Time | undefined): number {
  const milliseconds = time === undefined ? 0 : time.seconds * 1000 + Math.floor(time.nanos / 1e6);
  return Math.max(Number.MIN_SAFE_INTEGER, Math.min(Number.MAX_SAFE_INTEGER, milliseconds));
}

export function timeOf(milliseconds: number): Time {
  const within = Math.max(0, Math.min(Date.UTC(9999, 0), milliseconds)); // Clients refuse later ones.
  return { seconds: Math.floor(within / 1000), nanos: (within % 1000) * 1e6 };
}

/** One call of a gRPC client. */
export class GrpcCall implements RequestCredentials {
  readonly socket: RocketMqSocket;
  readonly model: RocketMqModel;
  readonly renewals: Renewals;
  readonly stream: CallStream;
  /** It is cancelled when the stream has ended. */
  readonly cancellation: Cancellation = new Cancellation();
  readonly isInNames = false;
  namespace = '';

  constructor(socket: RocketMqSocket, renewals: Renewals, stream: CallStream) {
    this.socket = socket;
    this.model = socket.model;
    this.renewals = renewals;
    this.stream = stream;
  }

  get clientId(): string {
    return this.header('x-mq-client-id').slice(0, CLIENT_ID_LENGTH_MAX);
  }

  /** Some clients add a region and a service behind slashes. */
  get accessKey(): string {
    return AUTHORIZATION.exec(this.header('authorization'))?.[1].split('/')[0] ?? '';
  }

  get software(): string {
    return `RocketMQ ${this.header('x-mq-language')} ${this.header('x-mq-client-version')}`.slice(0, 128);
  }

  /** The time that the client waits for the whole call. */
  get timeoutMs(): number {
    const match = /^(\d{1,9})([HMSmun])$/.exec(this.header('grpc-timeout'));
    return match === null ? Number.POSITIVE_INFINITY : Number(match[1]) * TIMEOUT_UNITS_MS[match[2]];
  }

  header(name: string): string {
    const value = this.stream.headers[name];
    return typeof value === 'string' ? value.slice(0, HEADER_LENGTH_MAX) : '';
  }

  *logIn(resource: Resource | undefined): Task<Session> {
    if (this.clientId === '') throw new Refusal('no-client-id', 'the metadata x-mq-client-id is missing');
    this.namespace = resource?.namespace || this.header('x-mq-namespace');
    if (this.accessKey === '') this.#checkForwarded(null);
    const session = yield* this.socket.logins.sessionFor(this);
    // A broker without users admits any access key as anonymous.
    if (this.accessKey !== '') this.#checkForwarded(session.entry.account);
    return session;
  }

  #checkForwarded(identity: Identity | null): void {
    if (this.model.parts.admitsForwarded(identity) || !isForwarded((name) => this.header(name))) return;
    throw new Refusal('unauthenticated', 'a client that comes through a proxy needs the access key and secret key of a user');
  }

  /** The signature covers only the client's time, which has no time zone in some clients and so cannot be checked. */
  isSignedWith(secretKey: Uint8Array): boolean {
    const given = Buffer.from(AUTHORIZATION.exec(this.header('authorization'))?.[2] ?? '', 'hex');
    return isSameSignature(given, createHmac('sha1', secretKey).update(this.header('x-mq-date-time')).digest());
  }

  write<Message>(codec: Codec<Message>, message: NoInfer<Message>): void {
    if (!this.cancellation.isCancelled) this.stream.write(codec.encode(message).finish());
  }

  end(): void {
    if (!this.cancellation.isCancelled) this.stream.end(GRPC_STATUS.ok, '');
    this.cancellation.cancel();
  }
}
