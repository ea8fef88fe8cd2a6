import { connect, type Socket } from 'node:net';
import mqttPacket, { type IPublishPacket, type Packet } from 'mqtt-packet';

const DEADLINE_MS = 60_000;

/** One connection of a client of MQTT 5 that acknowledges when it is told to. What it has to remember between connections stands in `held`. */
export class SessionClient {
  /** Messages that were not taken out yet. */
  readonly inbox: IPublishPacket[] = [];
  /** Packet ids of QoS 2 messages that it has and that were not released yet. */
  readonly #held: Set<number>;
  readonly #socket: Socket;
  readonly #answers = new Map<string, (packet: Packet) => void>();
  #packetId = 0;
  #wake: () => void = () => {};

  private constructor(socket: Socket, held: Set<number>) {
    this.#socket = socket;
    this.#held = held;
    const parser = mqttPacket.parser({ protocolVersion: 5 });
    parser.on('packet', (packet: Packet) => this.#take(packet));
    socket.on('data', (bytes: Buffer) => parser.parse(bytes));
    socket.on('error', () => {});
  }

  static async open(
    port: number,
    clientId: string,
    clean: boolean,
    receiveMaximum: number,
    held: Set<number> = new Set(),
  ): Promise<SessionClient> {
    const socket = connect(port, '127.0.0.1');
    await new Promise<void>((resolve, reject) => socket.once('connect', resolve).once('error', reject));
    const client = new SessionClient(socket, held);
    const properties = { sessionExpiryInterval: clean ? 0 : 3600, receiveMaximum };
    const connack = client.#answer('connack');
    client.#say({ cmd: 'connect', clientId, clean, keepalive: 0, protocolVersion: 5, properties });
    await connack;
    return client;
  }

  async subscribe(filter: string, qos: 0 | 1 | 2, nl: boolean): Promise<void> {
    const messageId = this.#nextId();
    const suback = this.#answer(`suback ${messageId}`);
    this.#say({ cmd: 'subscribe', messageId, subscriptions: [{ topic: filter, qos, nl, rh: 2 }] });
    await suback;
  }

  async unsubscribe(filter: string): Promise<void> {
    const messageId = this.#nextId();
    const unsuback = this.#answer(`unsuback ${messageId}`);
    this.#say({ cmd: 'unsubscribe', messageId, unsubscriptions: [filter] });
    await unsuback;
  }

  /** Resolves when the broker owns it. */
  async publish(topic: string, payload: string, qos: 1 | 2): Promise<void> {
    const messageId = this.#nextId();
    const done = this.#answer(`${qos === 1 ? 'puback' : 'pubcomp'} ${messageId}`);
    this.#say({ cmd: 'publish', topic, payload, qos, messageId, dup: false, retain: false });
    await done;
  }

  /** Resolves when so many messages are in the inbox. */
  async until(count: number): Promise<void> {
    await withDeadline(
      `${count} messages`,
      () => this.inbox.length,
      (resolve) => {
        this.#wake = () => {
          if (this.inbox.length >= count) resolve();
        };
        this.#wake();
      },
    );
  }

  acknowledge({ qos, messageId = 0 }: IPublishPacket): void {
    if (qos === 1) this.#say({ cmd: 'puback', messageId });
    if (qos !== 2) return;
    this.#held.add(messageId);
    this.#say({ cmd: 'pubrec', messageId });
  }

  /** Everything that was sent before has been read by the broker. */
  async settle(): Promise<void> {
    const pong = this.#answer('pingresp');
    this.#say({ cmd: 'pingreq' });
    await pong;
  }

  cut(): void {
    this.#socket.destroy();
  }

  end(): void {
    this.#say({ cmd: 'disconnect', reasonCode: 0, properties: { sessionExpiryInterval: 0 } });
    this.#socket.end();
  }

  #take(packet: Packet): void {
    if (packet.cmd === 'publish') {
      const { messageId = 0 } = packet;
      if (packet.qos === 0) return; // Of those nothing is owed.
      if (packet.qos === 2 && this.#held.has(messageId)) this.#say({ cmd: 'pubrec', messageId });
      else {
        this.inbox.push(packet);
        this.#wake();
      }
      return;
    }
    if (packet.cmd === 'pubrel') {
      this.#held.delete(packet.messageId ?? 0);
      this.#say({ cmd: 'pubcomp', messageId: packet.messageId ?? 0 });
    } else if (packet.cmd === 'pubrec') this.#say({ cmd: 'pubrel', messageId: packet.messageId ?? 0 });
    const name = packet.messageId === undefined ? packet.cmd : `${packet.cmd} ${packet.messageId}`;
    this.#answers.get(name)?.(packet);
    this.#answers.delete(name);
  }

  #answer(name: string): Promise<void> {
    return withDeadline(
      name,
      () => 'nothing',
      (resolve) => this.#answers.set(name, () => resolve()),
    );
  }

  #say(packet: Packet): void {
    this.#socket.write(mqttPacket.generate(packet, { protocolVersion: 5 }));
  }

  #nextId(): number {
    this.#packetId = (this.#packetId % 65_535) + 1;
    return this.#packetId;
  }
}

function withDeadline(what: string, instead: () => unknown, begin: (resolve: () => void) => void): Promise<void> {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => reject(new Error(`no ${what} within ${DEADLINE_MS} ms, but ${instead()}`)), DEADLINE_MS);
    begin(() => {
      clearTimeout(timer);
      resolve();
    });
  });
}
