import { once } from 'node:events';
import { createServer, type Server, type Socket } from 'node:net';
import type { TestContext } from 'node:test';
import { BSON } from 'mongodb';

/*
  Servers of sources that know a few words of their protocol: enough to let a client log in and to say that there is no such user, or of a directory that the
  password is right. What they cannot be is slow, down or strange by accident.
*/

export type Kind = 'redis' | 'mysql' | 'postgresql' | 'mongodb' | 'ldap' | 'http';
export const KINDS: readonly Kind[] = ['redis', 'mysql', 'postgresql', 'mongodb', 'ldap', 'http'];

/** Says what it has to say to what came; with `first` as soon as somebody connects. */
export interface Protocol {
  readonly first?: Buffer;
  readonly answer: (bytes: Buffer, isFirst: boolean) => Buffer;
}

/** Answers until it is told to fall silent. */
export class MockServer {
  /** Connections that were ever opened, and those that are. */
  opened = 0;
  readonly sockets: Set<Socket> = new Set();
  readonly #server: Server;
  readonly #silent = new WeakSet<Socket>();
  #isMute = false;

  private constructor({ first, answer }: Protocol) {
    this.#server = createServer((socket) => {
      this.opened += 1;
      this.sockets.add(socket);
      if (first !== undefined && !this.#isMute) socket.write(first);
      let isFirst = true;
      socket.on('error', () => {});
      socket.on('close', () => this.sockets.delete(socket));
      socket.on('data', (bytes: Buffer) => {
        if (this.#isMute || this.#silent.has(socket)) return;
        const words = answer(bytes, isFirst);
        isFirst = false;
        if (words.length > 0) socket.write(words);
      });
    });
  }

  static async open(context: TestContext, protocol: Kind | Protocol): Promise<MockServer> {
    const server = new MockServer(typeof protocol === 'string' ? PROTOCOLS[protocol] : protocol);
    server.#server.listen(0, '127.0.0.1');
    await once(server.#server, 'listening');
    context.after(() => {
      for (const socket of server.sockets) socket.destroy();
      server.#server.close();
    });
    return server;
  }

  get port(): number {
    const address = this.#server.address();
    return typeof address === 'object' && address !== null ? address.port : 0;
  }

  /** As after a failover, or behind a firewall that forgot: who is connected stays so, and hears nothing. */
  silenceThose(): void {
    for (const socket of this.sockets) this.#silent.add(socket);
  }

  /** It takes connections and says nothing, to nobody. */
  silenceAll(): void {
    this.#isMute = true;
  }

  async allClosed(): Promise<void> {
    for (const socket of this.sockets) await once(socket, 'close');
  }
}

/** What a source needs to know of it. */
export function settingsOf(kind: Kind, port: number): Readonly<Record<string, unknown>> {
  const at = { type: kind, host: '127.0.0.1', port };
  switch (kind) {
    case 'redis':
      return { ...at, database: 3 };
    case 'mysql':
    case 'postgresql':
      return { ...at, user: 'broker', database: 'plant', query: 'SELECT password_hash FROM devices WHERE name = ${username}' };
    case 'mongodb':
      return { type: kind, url: `mongodb://127.0.0.1:${port}/?directConnection=true`, database: 'plant', collection: 'devices' };
    case 'ldap':
      return { type: kind, url: `ldap://127.0.0.1:${port}`, user_dn: 'uid=${username},dc=plant' };
    case 'http':
      return { type: kind, url: `http://127.0.0.1:${port}/` };
  }
}

const NOTHING = Buffer.alloc(0);

/** Commands are arrays. A hash that is not there is an empty one. */
function redisAnswer(bytes: Buffer): Buffer {
  const commands = bytes.toString().split(/^\*\d+\r\n/m);
  return Buffer.from(commands.slice(1).reduce((text, command) => text + (/hgetall/i.test(command) ? '*0\r\n' : '+OK\r\n'), ''));
}

/** AuthenticationOk and ReadyForQuery; then for Parse, Bind, Describe, Execute and Sync: their completion, and no rows. */
function postgresqlAnswer(bytes: Buffer, isFirst: boolean): Buffer {
  const message = (type: string, body: Buffer = NOTHING): Buffer => {
    const length = Buffer.alloc(4);
    length.writeInt32BE(4 + body.length);
    return Buffer.concat([Buffer.from(type), length, body]);
  };
  const ready = message('Z', Buffer.from('I'));
  if (isFirst) return Buffer.concat([message('R', Buffer.alloc(4)), ready]);
  if (bytes[0] === 0x58) return NOTHING; // Terminate.
  return Buffer.concat([message('1'), message('2'), message('n'), message('C', Buffer.from('SELECT 0\0')), ready]);
}

function mysqlPackets(sequence: number, ...bodies: readonly Buffer[]): Buffer {
  const packets = bodies.map((body, index) =>
    Buffer.concat([Buffer.from([body.length & 0xff, body.length >> 8, 0, sequence + index]), body]),
  );
  return Buffer.concat(packets);
}

/** Protocol 10 with mysql_native_password; the client has no password. */
const MYSQL_GREETING = mysqlPackets(
  0,
  Buffer.concat([
    Buffer.from('\x0a8.0.0\0', 'latin1'),
    Buffer.from([1, 0, 0, 0, ...Array<number>(8).fill(0x61), 0, 0x09, 0x82, 33, 2, 0, 0x08, 0, 21, ...Array<number>(10).fill(0)]),
    Buffer.from(`${'b'.repeat(12)}\0mysql_native_password\0`),
  ]),
);
const MYSQL_OK = Buffer.from([0, 0, 0, 2, 0, 0, 0]);
const MYSQL_END = Buffer.from([0xfe, 0, 0, 2, 0]);
const MYSQL_COLUMN = Buffer.from([3, ...Buffer.from('def'), 0, 0, 0, 1, 0x68, 0, 0x0c, 33, 0, 255, 0, 0, 0, 0xfd, 0, 0, 0, 0, 0]);

function mysqlAnswer(bytes: Buffer, isFirst: boolean): Buffer {
  if (isFirst) return mysqlPackets(2, MYSQL_OK);
  if (bytes[4] === 0x16)
    // COM_STMT_PREPARE: one parameter, one column.
    return mysqlPackets(1, Buffer.from([0, 1, 0, 0, 0, 1, 0, 1, 0, 0, 0, 0]), MYSQL_COLUMN, MYSQL_END, MYSQL_COLUMN, MYSQL_END);
  return bytes[4] === 0x17 ? mysqlPackets(1, Buffer.from([1]), MYSQL_COLUMN, MYSQL_END, MYSQL_END) : NOTHING;
}

const MONGODB_HELLO = {
  ...{ ok: 1, ismaster: true, isWritablePrimary: true, helloOk: true, minWireVersion: 0, maxWireVersion: 21 },
  ...{ maxBsonObjectSize: 16_777_216, maxMessageSizeBytes: 48_000_000, maxWriteBatchSize: 100_000, logicalSessionTimeoutMinutes: 30 },
};

/** OP_QUERY, with which a driver says hello first, is answered by OP_REPLY; OP_MSG by its like. */
function mongodbAnswer(bytes: Buffer): Buffer {
  const isMessage = bytes.readInt32LE(12) === 2013;
  const isFind = isMessage && bytes.includes('find\0');
  const body = BSON.serialize(isFind ? { ok: 1, cursor: { id: BSON.Long.ZERO, ns: 'plant.devices', firstBatch: [] } } : MONGODB_HELLO);
  const header = Buffer.alloc(isMessage ? 21 : 36);
  for (const [index, word] of [header.length + body.length, 1, bytes.readInt32LE(4), isMessage ? 2013 : 1].entries())
    header.writeInt32LE(word, 4 * index);
  if (!isMessage) header.writeInt32LE(1, 32); // One document.
  return Buffer.concat([header, body]);
}

/** Short messages: 30 length, 02 01 id, 60 for a bind. Whoever asks is right. */
function ldapAnswer(bytes: Buffer): Buffer {
  return directoryAnswer(bytes, 0);
}

/** Gives a bind this result code, finds the entry at which a search begins, and says that the account is `PLANT\Ann` (RFC 4511 §4). */
export function directoryAnswer(request: Buffer, code: number): Buffer {
  const element = (tag: number, ...parts: Buffer[]): Buffer => Buffer.concat([Buffer.from([tag, Buffer.concat(parts).length]), ...parts]);
  const message = (tag: number, ...parts: Buffer[]): Buffer => element(0x30, request.subarray(2, 5), element(tag, ...parts));
  const result = (of: number): Buffer => Buffer.from([10, 1, of, 4, 0, 4, 0]);
  if (request[5] === 0x60) return message(0x61, result(code));
  if (request[5] === 0x77) return message(0x78, result(0), element(0x8b, Buffer.from('u:PLANT\\Ann')));
  if (request[5] !== 0x63) return NOTHING;
  return Buffer.concat([message(0x64, request.subarray(7, 9 + request[8]), element(0x30)), message(0x65, result(0))]);
}

const PROTOCOLS: Readonly<Record<Kind, Protocol>> = {
  redis: { answer: redisAnswer },
  mysql: { first: MYSQL_GREETING, answer: mysqlAnswer },
  postgresql: { answer: postgresqlAnswer },
  mongodb: { answer: mongodbAnswer },
  ldap: { answer: ldapAnswer },
  http: { answer: () => Buffer.from('HTTP/1.1 404 Not Found\r\ncontent-length: 0\r\n\r\n') },
};
