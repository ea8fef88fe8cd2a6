import { rmSync } from 'node:fs';
import { createServer, type Server, type Socket } from 'node:net';
import { BACKUP_ORDER_BYTES_MAX, BACKUP_SILENCE_MS_MAX } from '../admin/backup-limits.js';
import type { NodeQuestion } from '../admin/questions/question.js';
import { BrokerError, describeError, systemCodeOf } from '../base/errors.js';
import { hasLongList, jsonPieces } from '../base/json-pieces.js';
import { askControl } from './control-client.js';
import {
  CONTROL_REQUEST,
  type ControlAnswer,
  type ControlRequest,
  controlPathOf,
  LineBuffer,
  parseLine,
  REQUEST_BYTES_MAX,
  type ReloadRequest,
} from './control-wire.js';
import { inUse } from './data-lock.js';

/** What the server does for each request. What they throw is sent as the error. */
export interface ControlVerbs {
  status(): unknown;
  /** The settings file and the `--set` arguments that a restart keeps. They may hold secrets, so `status` does not have them. */
  arguments(): unknown;
  /** Reads its own settings again, or others; `compare` says what that would do. */
  reload(request: ReloadRequest): unknown;
  /** Begins to stop. */
  stop(): void;
  /** The bytes of a backup; undefined if this node cannot make one now. */
  backup?(order: string | null): AsyncIterable<Uint8Array> | undefined;
  ask(question: NodeQuestion): Promise<unknown>;
}

/** The request must be there by then. */
const REQUEST_MS_MAX = 10_000;
/** Two rounds of questions to shards, and an answer that is long. */
const ANSWER_MS_MAX = 60_000;

export interface ControlServer {
  close(): void;
}

/**
 * Listens on the control socket. The caller has the lock of the directory, so a socket file that is there was left by a killed
 * broker, unless it answers: then a broker in another network namespace has this directory, and RMQ-1004 is thrown.
 */
export async function openControlServer(dataPath: string, verbs: ControlVerbs): Promise<ControlServer> {
  const path = controlPathOf(dataPath);
  if ((await askControl(dataPath, { verb: 'status' }, 1000)) !== null) throw inUse(dataPath);
  rmSync(path, { force: true });

  const sockets = new Set<Socket>();
  const server = createServer((socket) => {
    sockets.add(socket);
    socket.unref();
    socket.on('close', () => sockets.delete(socket));
    serve(socket, verbs);
  });
  server.maxConnections = 64;
  await listenOn(server, path);
  server.unref();
  return {
    close: () => {
      server.close(); // Removes the file too.
      for (const socket of sockets) socket.destroy();
    },
  };
}

function listenOn(server: Server, path: string): Promise<void> {
  return new Promise((resolve, reject) => {
    server.on('error', (error) => reject(new BrokerError('RMQ-1015', `at ${path}: ${systemCodeOf(error)}`, { cause: error })));
    const umask = process.umask(0o177); // The socket is for the owner alone from its first moment; binding happens within `listen`.
    server.listen(path, () => resolve());
    process.umask(umask);
  });
}

function serve(socket: Socket, verbs: ControlVerbs): void {
  const buffer = new LineBuffer(REQUEST_BYTES_MAX);
  socket.setEncoding('utf8');
  socket.setTimeout(REQUEST_MS_MAX, () => socket.destroy());
  socket.on('error', () => socket.destroy()); // The client went away.
  socket.on('data', async (chunk) => {
    try {
      const line = buffer.push(String(chunk));
      if (line === null) return;
      socket.removeAllListeners('data');
      socket.setTimeout(ANSWER_MS_MAX);
      const request = parseLine(line, CONTROL_REQUEST);
      if (request === null)
        throw new BrokerError('RMQ-1015', '(the request has an unexpected format)', {
          cure: 'Use the robust-ctl that has the same version as the server',
        });
      if (request.verb === 'backup') return streamBackup(socket, verbs.backup?.(request.hasOrder ? await readOrder(socket) : null));
      const body = (await bodyOf(request, verbs)) ?? null;
      if (hasLongList(body)) endWith(socket, longAnswer(body));
      else answer(socket, { ok: true, body });
    } catch (error) {
      refuse(socket, error);
    }
  });
}

function readOrder(socket: Socket): Promise<string> {
  const buffer = new LineBuffer(BACKUP_ORDER_BYTES_MAX);
  socket.write('\n');
  return new Promise<string>((resolve, reject) => {
    socket.on('data', (chunk) => {
      try {
        const line = buffer.push(String(chunk));
        if (line !== null) resolve(line);
      } catch (error) {
        reject(error);
      }
    });
  }).finally(() => socket.removeAllListeners('data'));
}

/** The socket's back-pressure sets the speed. When the client goes away, the source ends and logs that. */
function streamBackup(socket: Socket, source: AsyncIterable<Uint8Array> | undefined): void {
  if (source === undefined) throw new BrokerError('RMQ-1043', '(this node is still starting, or has only the role meta)');
  socket.setTimeout(BACKUP_SILENCE_MS_MAX);
  socket.write(`${JSON.stringify({ ok: true, body: null })}\n`);
  endWith(socket, source);
}

/** A long answer, such as the whole state, is serialised over several turns. */
async function* longAnswer(body: object): AsyncGenerator<string, void> {
  yield '{"ok":true,"body":';
  yield* jsonPieces(body);
  yield '}\n';
}

function endWith(socket: Socket, source: AsyncIterable<Uint8Array | string>): void {
  writeAll(socket, source).then(
    () => socket.end(),
    () => socket.destroy(),
  );
}

/** Node's `pipeline` waits without end if the client closes between two writes, and would never end the source. */
async function writeAll(socket: Socket, source: AsyncIterable<Uint8Array | string>): Promise<void> {
  for await (const piece of source)
    await new Promise<void>((resolve, reject) => socket.write(piece, (error) => (error ? reject(error) : resolve())));
}

function bodyOf(request: Exclude<ControlRequest, { verb: 'backup' }>, verbs: ControlVerbs): unknown {
  switch (request.verb) {
    case 'status':
    case 'arguments':
    case 'stop':
      return verbs[request.verb]();
    case 'reload':
    case 'compare':
      return verbs.reload(request);
    case 'ask':
      return verbs.ask(request);
  }
}

function refuse(socket: Socket, error: unknown): void {
  answer(socket, { ok: false, code: error instanceof BrokerError ? error.code : '', error: describeError(error) });
}

function answer(socket: Socket, content: ControlAnswer): void {
  socket.end(`${JSON.stringify(content)}\n`);
}
