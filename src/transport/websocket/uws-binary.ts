import { createRequire } from 'node:module';
import { describeError, systemCodeOf } from '../../base/errors.js';
import type { PeerFacts } from '../ports.js';

/** The part of uWebSockets.js that we use. */
export interface UwsModule {
  readonly App: () => UwsApp;
  readonly us_socket_local_port: (listening: object) => number;
  /** Once at most for each: it is not checked. */
  readonly us_listen_socket_close: (listening: object) => void;
}

export interface UwsApp {
  ws(pattern: string, behaviour: UwsBehaviour): UwsApp;
  any(pattern: string, answer: (response: UwsResponse, request: UwsRequest) => void): UwsApp;
  listen(host: string, port: number, done: (listening: object | false) => void): UwsApp;
  close(): UwsApp;
}

export interface UwsRequest {
  getMethod(): string;
  getUrl(): string;
  getHeader(lowerCaseName: string): string;
  forEach(take: (lowerCaseName: string, value: string) => void): void;
}

export interface UwsResponse {
  writeStatus(status: string): UwsResponse;
  writeHeader(name: string, value: string): UwsResponse;
  end(body: string, closesConnection: boolean): UwsResponse;
  getRemoteAddress(): ArrayBuffer;
  upgrade(userData: UwsUserData, key: string, protocol: string, extensions: string, context: object): void;
}

export interface UwsUserData {
  readonly peer: PeerFacts;
}

export interface UwsSocket {
  /** 1 sent, 0 buffered, 2 dropped. */
  send(message: Uint8Array, isBinary: boolean): number;
  getBufferedAmount(): number;
  end(code: number, reason: string): void;
  close(): void;
  getUserData(): UwsUserData;
}

export interface UwsBehaviour {
  readonly maxPayloadLength: number;
  readonly maxBackpressure: number;
  readonly idleTimeout: number;
  readonly sendPingsAutomatically: boolean;
  readonly compression: number;
  readonly upgrade: (response: UwsResponse, request: UwsRequest, context: object) => void;
  readonly open: (socket: UwsSocket) => void;
  readonly message: (socket: UwsSocket, message: ArrayBuffer, isBinary: boolean) => void;
  readonly drain: (socket: UwsSocket) => void;
  readonly close: (socket: UwsSocket, code: number, reason: ArrayBuffer) => void;
}

/** Whether uWebSockets.js can be used here, in one sentence if not. */
export type UwsFinding = { readonly module: UwsModule } | { readonly unusable: string };

/** Its makers publish the package only on GitHub, so it is no dependency. Node finds it beside the broker or through NODE_PATH. */
const PACKAGE = 'uWebSockets.js';

export async function loadUws(): Promise<UwsFinding> {
  try {
    const module: unknown = createRequire(import.meta.url)(PACKAGE);
    return isUwsModule(module) ? { module } : { unusable: `${PACKAGE} lacks the expected exports` };
  } catch (error) {
    if (systemCodeOf(error) === 'MODULE_NOT_FOUND') return { unusable: `${PACKAGE} is not installed` };
    // The package puts the cause, such as a glibc that is too old, below a general first line.
    return { unusable: `${PACKAGE} failed to load: ${describeError(error).replaceAll('\n\n', ' ')}` };
  }
}

function isUwsModule(value: unknown): value is UwsModule {
  if (typeof value !== 'object' || value === null) return false;
  return ['App', 'us_socket_local_port', 'us_listen_socket_close'].every((name) => typeof Reflect.get(value, name) === 'function');
}
