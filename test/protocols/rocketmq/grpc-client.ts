import { createHmac } from 'node:crypto';
import { type ClientHttp2Session, type ClientHttp2Stream, connect } from 'node:http2';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import { loadSync, type MethodDefinition } from '@grpc/proto-loader';

/* Single calls of RocketMQ's gRPC API. The messages come from the official definitions in the package of Node's client. */

export type Loose = ReturnType<typeof JSON.parse>;

const PROTO_FOLDER = join(dirname(createRequire(import.meta.url).resolve('rocketmq-client-nodejs')), '../proto');
const DEFINITIONS = loadSync('apache/rocketmq/v2/service.proto', { includeDirs: [PROTO_FOLDER], enums: String, longs: Number });
export const OFFICIAL_METHODS = DEFINITIONS['apache.rocketmq.v2.MessagingService'] as Record<string, MethodDefinition<object, Loose>>;
const DATE_TIME = '20260101T000000Z';

export function grpcFrameOf(message: Uint8Array): Buffer {
  const frame = Buffer.concat([Buffer.alloc(5), message]);
  frame.writeUInt32BE(message.length, 1);
  return frame;
}

/** The body is also the message's id. */
export function grpcMessage(topic: string, body: string, system: object = {}, more: object = {}): object {
  const systemProperties = {
    messageId: body,
    messageType: 'NORMAL',
    bornHost: 'test',
    bornTimestamp: { seconds: 1_800_000_000 },
    ...system,
  };
  return { topic: { name: topic }, body: Buffer.from(body), systemProperties, ...more };
}

export class GrpcClient {
  readonly endpoints: object;
  readonly headers: Record<string, string | undefined>;
  /** What has come on the telemetry stream. */
  readonly commands: Loose[] = [];
  readonly #port: number;
  #session: ClientHttp2Session | null = null;

  constructor(port: number, clientId = 'grpc-client') {
    this.#port = port;
    this.endpoints = { scheme: 'IPv4', addresses: [{ host: '127.0.0.1', port }] };
    this.headers = { 'x-mq-client-id': clientId, 'x-mq-language': 'JAVA', 'x-mq-date-time': DATE_TIME, 'grpc-timeout': '600S' };
  }

  sign(accessKey: string, secretKey: string): this {
    const signature = createHmac('sha1', secretKey).update(DATE_TIME).digest('hex');
    this.headers.authorization = `MQv2-HMAC-SHA1 Credential=${accessKey}, SignedHeaders=x-mq-date-time, Signature=${signature}`;
    return this;
  }

  /** The first call after a lost connection opens another one. */
  open(method: string, onMessage: (bytes: Buffer) => void): ClientHttp2Stream {
    if (this.#session === null || this.#session.closed || this.#session.destroyed)
      this.#session = connect(`http://127.0.0.1:${this.#port}`, { maxSessionMemory: 256 }).on('error', () => {});
    const { path } = OFFICIAL_METHODS[method];
    const stream = this.#session.request({
      ':method': 'POST',
      ':path': path,
      'content-type': 'application/grpc',
      te: 'trailers',
      ...this.headers,
    });
    let rest = Buffer.alloc(0);
    return stream
      .on('error', () => {})
      .on('data', (bytes: Buffer) => {
        for (rest = Buffer.concat([rest, bytes]); rest.length >= 5 && rest.length >= 5 + rest.readUInt32BE(1);) {
          onMessage(rest.subarray(5, 5 + rest.readUInt32BE(1)));
          rest = rest.subarray(5 + rest.readUInt32BE(1));
        }
      });
  }

  /** @returns the response. Those of a stream are merged, and their messages are in `messages`. */
  call(method: string, request: object): Promise<Loose> {
    const { requestSerialize, responseDeserialize } = OFFICIAL_METHODS[method];
    const merged: Loose = { messages: [] };
    const stream = this.open(method, (bytes) => {
      const { message, ...rest } = responseDeserialize(bytes);
      if (message !== undefined) merged.messages.push(message);
      Object.assign(merged, rest);
    });
    const noteStatus = ({ 'grpc-status': status = '0' }): void => {
      if (status !== '0') merged.grpcStatus = Number(status);
    };
    stream.on('response', noteStatus).on('trailers', noteStatus);
    stream.end(grpcFrameOf(Buffer.isBuffer(request) ? request : requestSerialize(request)));
    return new Promise((resolve) => stream.once('close', () => resolve(merged)));
  }

  /** Opens the telemetry stream. @returns the answer to the settings. */
  announce(clientType: string, topic: string, group?: string): Promise<Loose> {
    const { requestSerialize, responseDeserialize } = OFFICIAL_METHODS.Telemetry;
    const subscriptions = [{ topic: { name: topic }, expression: { type: 'TAG', expression: '*' } }];
    const use =
      group === undefined ? { publishing: { topics: [{ name: topic }] } } : { subscription: { group: { name: group }, subscriptions } };
    const settings = { clientType, accessPoint: this.endpoints, requestTimeout: { seconds: 3 }, userAgent: { language: 'JAVA' }, ...use };
    return new Promise((resolve) => {
      const stream = this.open('Telemetry', (bytes) => {
        this.commands.push(responseDeserialize(bytes));
        resolve(this.commands.at(-1));
      });
      stream.once('close', () => resolve({})).write(grpcFrameOf(requestSerialize({ settings })));
    });
  }

  send(...message: Parameters<typeof grpcMessage>): Promise<Loose> {
    return this.call('SendMessage', { messages: [grpcMessage(...message)] });
  }

  receive(group: string, topic: string, more: object = {}): Promise<Loose> {
    return this.call('ReceiveMessage', {
      group: { name: group },
      messageQueue: { topic: { name: topic }, id: -1, broker: { name: 'broker-a' } },
      filterExpression: { type: 'TAG', expression: '*' },
      batchSize: 32,
      invisibleDuration: { seconds: 60 },
      longPollingTimeout: { seconds: 20 },
      ...more,
    });
  }

  /** A call about one received message. */
  settle(
    method: string,
    group: string,
    { topic, systemProperties: { messageId, receiptHandle } }: Loose,
    more: object = {},
  ): Promise<Loose> {
    const entry = { messageId, receiptHandle, ...more };
    return this.call(method, { group: { name: group }, topic, ...entry, entries: [entry] });
  }

  close(): void {
    this.#session?.destroy();
  }
}
