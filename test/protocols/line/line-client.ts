import { connect, type Socket } from 'node:net';

export interface LineMessage {
  readonly id: number;
  readonly topic: string;
  readonly payload: string;
}

/** A client of the line protocol. Commands are answered in their order. */
export class LineClient {
  onMessage: (message: LineMessage) => void = () => {};
  readonly #socket: Socket;
  readonly #waiting: { readonly resolve: (answer: string) => void; readonly reject: (error: Error) => void }[] = [];
  #rest: Buffer = Buffer.alloc(0);

  private constructor(socket: Socket) {
    this.#socket = socket;
    socket.on('data', (bytes: Buffer) => this.#take(bytes));
    socket.on('error', () => {});
    socket.on('close', () => {
      for (const { reject } of this.#waiting.splice(0)) reject(new Error('the connection is gone'));
    });
  }

  static async connect(path: string, name: string, onMessage: (message: LineMessage) => void): Promise<LineClient> {
    const socket = await new Promise<Socket>((resolve, reject) => {
      const opened = connect(path, () => resolve(opened)).once('error', reject);
    });
    const client = new LineClient(socket);
    client.onMessage = onMessage;
    await client.ask(`hello ${name}`);
    return client;
  }

  /** @returns what is said behind `ok`. */
  ask(line: string, body: Uint8Array | string | null = null): Promise<string> {
    const answer = new Promise<string>((resolve, reject) => this.#waiting.push({ resolve, reject }));
    this.tell(line, body);
    return answer;
  }

  tell(line: string, body: Uint8Array | string | null = null): void {
    const frame = body === null ? Buffer.from(line) : Buffer.concat([Buffer.from(`${line}\n`), Buffer.from(body)]);
    const length = Buffer.alloc(4);
    length.writeUInt32BE(frame.length);
    this.#socket.write(Buffer.concat([length, frame]));
  }

  close(): void {
    this.#socket.destroy();
  }

  #take(bytes: Buffer): void {
    this.#rest = Buffer.concat([this.#rest, bytes]);
    while (this.#rest.length >= 4 && this.#rest.length >= 4 + this.#rest.readUInt32BE()) {
      const end = 4 + this.#rest.readUInt32BE();
      this.#onFrame(this.#rest.toString('utf8', 4, end));
      this.#rest = this.#rest.subarray(end);
    }
  }

  #onFrame(frame: string): void {
    const message = /^message (\d+) ([^\n]*)\n([\s\S]*)$/.exec(frame);
    if (message !== null) {
      this.onMessage({ id: Number(message[1]), topic: message[2], payload: message[3] });
      return;
    }
    const asked = this.#waiting.shift();
    if (frame.startsWith('ok')) asked?.resolve(frame.slice(3));
    else asked?.reject(new Error(frame));
  }
}
