import type { sendUnaryData as Answer, ServerDuplexStream, ServerUnaryCall, ServerWritableStream } from '@grpc/grpc-js';
import { type Server, status } from '@grpc/grpc-js';
import type { Introspection } from './introspection.js';

/*
  The calls by which tools ask any server how it is (grpc.health.v1) and what it can do (grpc.reflection). What answers them takes longer to load than all else
  here, and many servers are never asked: it is loaded with the first call, which waits for it.
*/

const HEALTH = '/grpc.health.v1.Health/';
const REFLECTIONS = ['v1', 'v1alpha'].map((version) => `/grpc.reflection.${version}.ServerReflection/ServerReflectionInfo`);
const HEALTH_CHECKS = [`${HEALTH}Check`, `${HEALTH}List`];
const HEALTH_WATCH = `${HEALTH}Watch`;
/** These calls need no credentials. */
export const INTROSPECTION_PATHS: readonly string[] = [...HEALTH_CHECKS, HEALTH_WATCH, ...REFLECTIONS];

export type StreamCall = ServerDuplexStream<Buffer, Buffer> | ServerWritableStream<Buffer, Buffer>;

export class IntrospectionCalls {
  #isServing = false;
  #introspection: Promise<Introspection> | null = null;

  constructor(server: Server) {
    const asItIs = (bytes: Buffer): Buffer => bytes;
    const answer = (path: string) => (call: ServerUnaryCall<Buffer, Buffer>, callback: Answer<Buffer>) => {
      this.#load().then(
        ({ answer }) => answer(path, call.request, callback),
        (error: unknown) => callback(unavailable(error)),
      );
    };
    const stream = (path: string) => (call: StreamCall) => {
      this.#load().then(
        ({ stream }) => stream(path, call),
        (error: unknown) => call.emit('error', unavailable(error)),
      );
    };
    for (const path of HEALTH_CHECKS) server.register(path, answer(path), asItIs, asItIs, 'unary');
    server.register(HEALTH_WATCH, stream(HEALTH_WATCH), asItIs, asItIs, 'serverStream');
    for (const path of REFLECTIONS) server.register(path, stream(path), asItIs, asItIs, 'bidi');
  }

  /** What health checks are told. */
  setServing(isServing: boolean): void {
    this.#isServing = isServing;
    void this.#introspection?.then(
      ({ setServing }) => setServing(this.#isServing),
      () => {}, // Whoever asked has heard it.
    );
  }

  #load(): Promise<Introspection> {
    this.#introspection ??= import('./introspection.js').then(({ openIntrospection }) => openIntrospection(this.#isServing));
    return this.#introspection;
  }
}

function unavailable(error: unknown): { readonly code: status; readonly details: string } {
  return {
    code: status.UNAVAILABLE,
    details: `this part of the server failed to load: ${error instanceof Error ? error.message : String(error)}`,
  };
}
