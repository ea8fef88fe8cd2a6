import { createHmac } from 'node:crypto';
import { connect, type Socket } from 'node:net';
import { COMMAND_FLAG, REQUEST, RESPONSE } from '../../protocols/rocketmq/remoting/codes.js';
import { type Command, decodeCommand, encodeHead, NO_BODY } from '../../protocols/rocketmq/remoting/command.js';
import { WireViolation } from '../../wire/violation.js';

const SILENCE_MS_MAX = 30_000;
const FRAME_BYTES_MAX = 16 * 2 ** 20;
const NO_FAILURES: readonly number[] = [RESPONSE.success, RESPONSE.nothingNew, RESPONSE.allFiltered, RESPONSE.pollTimedOut];

export class RemotingFailure extends Error {
  readonly kind: 'unreachable' | 'refused';

  constructor(kind: 'unreachable' | 'refused', message: string) {
    super(message);
    this.kind = kind;
  }
}

export interface RemotingTarget {
  readonly host: string;
  readonly port: number;
  /** The access key and the secret key. */
  readonly login: { readonly userName: string; readonly password: string } | null;
}

type RequestFields = Readonly<Record<string, string | number | boolean>>;

/** One connection of RocketMQ's remoting protocol, for the tools. It ignores the broker's own requests. */
export class RemotingCalls {
  readonly #socket: Socket;
  readonly #login: RemotingTarget['login'];
  readonly #waiting = new Map<number, (response: Command | RemotingFailure) => void>();
  #pieces: Buffer[] = [];
  #missingBytes = 4;
  #opaque = 0;
  #failure: RemotingFailure | null = null;

  constructor({ host, port, login }: RemotingTarget) {
    this.#login = login;
    this.#socket = connect({ host, port, noDelay: true, timeout: SILENCE_MS_MAX })
      .on('data', (bytes: Buffer) => this.#onBytes(bytes))
      .on('timeout', () => this.#waiting.size > 0 && this.#fail(`${host}:${port} does not answer`))
      .on('error', ({ message }) => this.#fail(`cannot reach ${host}:${port}: ${message}`))
      .on('close', () => this.#fail(`${host}:${port} has closed the connection`));
  }

  /** The requests of one turn share a write. @throws RemotingFailure. */
  ask(request: keyof typeof REQUEST, fields: RequestFields, body: Buffer = NO_BODY): Promise<Command> {
    if (this.#failure !== null) return Promise.reject(this.#failure);
    const socket = this.#socket;
    if (socket.writableCorked === 0) {
      socket.cork();
      process.nextTick(() => socket.uncork());
    }
    this.#opaque = (this.#opaque + 1) | 0;
    socket.write(encodeHead(false, this.#opaque, 0, { code: REQUEST[request], fields: this.#signed(fields, body) }, body.length));
    if (body.length > 0) socket.write(body);
    return new Promise((resolve, reject) =>
      this.#waiting.set(this.#opaque, (response) => {
        if (response instanceof RemotingFailure) reject(response);
        else if (NO_FAILURES.includes(response.code)) resolve(response);
        else reject(new RemotingFailure('refused', `the broker answered with code ${response.code}: ${response.remark}`));
      }),
    );
  }

  close(): void {
    this.#fail('the connection is closed');
  }

  #signed(fields: RequestFields, body: Buffer): RequestFields {
    if (this.#login === null) return fields;
    const signed: RequestFields = { ...fields, AccessKey: this.#login.userName };
    const hmac = createHmac('sha1', this.#login.password);
    for (const name of Object.keys(signed).sort()) hmac.update(String(signed[name]));
    return { ...signed, Signature: hmac.update(body).digest('base64') };
  }

  #onBytes(bytes: Buffer): void {
    this.#pieces.push(bytes);
    this.#missingBytes -= bytes.length;
    if (this.#missingBytes > 0) return;
    let rest = Buffer.concat(this.#pieces);
    const frameBytes = (): number => 4 + (rest.length < 4 ? 0 : rest.readUInt32BE());
    try {
      for (; rest.length >= frameBytes(); rest = rest.subarray(frameBytes())) {
        const command = decodeCommand(rest.subarray(0, frameBytes()));
        if ((command.flag & COMMAND_FLAG.response) === 0) continue;
        this.#waiting.get(command.opaque)?.(command);
        this.#waiting.delete(command.opaque);
      }
      if (frameBytes() > FRAME_BYTES_MAX) throw new WireViolation('a frame is longer than 16 MiB');
    } catch (error) {
      if (!(error instanceof WireViolation)) throw error;
      this.#fail(`the server does not speak RocketMQ's remoting protocol: ${error.message}`);
    }
    this.#pieces = [rest];
    this.#missingBytes = frameBytes() - rest.length;
  }

  #fail(reason: string): void {
    this.#failure ??= new RemotingFailure('unreachable', reason);
    this.#socket.destroy();
    for (const done of this.#waiting.values()) done(this.#failure);
    this.#waiting.clear();
  }
}
