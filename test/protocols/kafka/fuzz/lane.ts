import { connect, type Socket } from 'node:net';
import { readResponseHeader } from '../../../../src/protocols/kafka/wire/headers.js';
import { KafkaReader } from '../../../../src/protocols/kafka/wire/kafka-reader.js';
import type { Generated } from './generator.js';
import type { Learned } from './values.js';

/** answered: the last response came. closed: the broker closed the connection. silent: neither happened in time. */
export type Outcome = 'answered' | 'closed' | 'silent';

const LAST_ID = 1;
/** ApiVersions, version 0, with the correlation id LAST_ID. It follows a Produce, which may have no response. */
const SENTINEL = Buffer.from('0000000a0012000000000001ffff', 'hex');
/** SaslHandshake and SaslAuthenticate of the user `root` with the password `secret`. */
const LOGIN = Buffer.concat([
  Buffer.from('000000110011000100000000ffff0005', 'hex'),
  Buffer.from('PLAIN'),
  Buffer.from('0000001a0024000000000000ffff0000000c', 'hex'),
  Buffer.from('\0root\0secret'),
]);
const TEACHERS = /^(JoinGroup|InitProducerId|ConsumerGroupHeartbeat|Fetch)$/;
const LESSONS = ['groupId', 'transactionalId', 'memberId', 'generationId', 'memberEpoch', 'producerId', 'producerEpoch', 'sessionId'];
const READ_BYTES_MAX = 4096;

/** One client of the fuzzer: it sends a request, waits for the outcome, and connects again when it has lost its connection. */
export class Lane {
  readonly learned: Learned = new Map();
  isSuperuser = false;
  readonly #port: number;
  #socket: Socket | null = null;
  #settle: (outcome: Outcome, response?: Buffer) => void = () => {};

  constructor(port: number) {
    this.#port = port;
  }

  async send(generated: Generated, patienceMs: number): Promise<Outcome> {
    const { api, frame, times } = generated;
    const socket = this.#socket ?? this.#connect();
    const isProduce = api.definition.name === 'Produce';
    const before: Buffer[] = times > 1 ? Array(times - 1).fill(Buffer.from(frame)) : [];
    if (!isProduce) frame.writeInt32BE(LAST_ID, 8);
    socket.write(times === 1 && !isProduce ? frame : Buffer.concat([...before, frame, ...(isProduce ? [SENTINEL] : [])]));
    return await new Promise<Outcome>((resolve) => {
      const timer = setTimeout(() => this.#settle('silent'), patienceMs);
      this.#settle = (outcome, response) => {
        this.#settle = () => {};
        clearTimeout(timer);
        if (outcome !== 'answered' || api.definition.name.startsWith('Sasl')) this.close();
        if (response !== undefined && TEACHERS.test(api.definition.name)) this.#learn(generated, response);
        resolve(outcome);
      };
    });
  }

  close(): void {
    // A reset leaves no port in TIME_WAIT: a long run opens more connections than there are ports.
    if (this.#socket?.connecting === false && !this.#socket.destroyed) this.#socket.resetAndDestroy();
    else this.#socket?.destroy();
    this.#socket = null;
  }

  /** Of a long response only the head is kept. */
  #connect(): Socket {
    const socket = connect({ port: this.#port, host: '127.0.0.1', noDelay: true, allowHalfOpen: true });
    this.#socket = socket;
    let head: Buffer = Buffer.alloc(0);
    let skippedBytes = 0;
    const onEnd = (): void => {
      if (this.#socket !== socket) return;
      this.close();
      this.#settle('closed');
    };
    socket.on('error', onEnd).on('end', onEnd);
    socket.on('data', (bytes: Buffer) => {
      head = head.length === 0 ? bytes : Buffer.concat([head, bytes]);
      while (head.length >= 8 && this.#socket === socket) {
        const end = 4 + head.readUInt32BE() - skippedBytes;
        if (head.length < end) {
          skippedBytes += Math.max(0, head.length - READ_BYTES_MAX);
          head = head.subarray(0, READ_BYTES_MAX);
          return;
        }
        if (head.readInt32BE(4) === LAST_ID)
          this.#settle('answered', end + skippedBytes <= READ_BYTES_MAX ? head.subarray(4, end) : undefined);
        head = head.subarray(end);
        skippedBytes = 0;
      }
    });
    if (this.isSuperuser) socket.write(LOGIN);
    return socket;
  }

  /** @throws WireViolation if the response is malformed. */
  #learn({ api, version, request }: Generated, bytes: Buffer): void {
    const reader = new KafkaReader(bytes, 0, bytes.length);
    readResponseHeader(reader, api.isFlexible(version));
    const told: Readonly<Record<string, unknown>> = { ...request, ...api.readResponse(reader, version) };
    if (told.errorCode !== 0 && told.memberId === '') return;
    for (const name of LESSONS)
      if (told[name] !== undefined && told[name] !== null && told[name] !== -1) this.learned.set(name, told[name]);
    if (api.definition.name === 'Fetch') this.learned.set('sessionEpoch', told.sessionId === 0 ? 0 : Number(request.sessionEpoch ?? 0) + 1);
  }
}
