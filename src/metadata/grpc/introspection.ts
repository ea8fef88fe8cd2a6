import { BinaryReader } from '@bufbuild/protobuf/wire';
import type { sendUnaryData as Answer, MethodDefinition } from '@grpc/grpc-js';
import { ReflectionService as Reflection } from '@grpc/reflection';
import { HealthImplementation as Health, service as healthDefinition } from 'grpc-health-check';
import { assert } from '../../base/assert.js';
import { invalidRequest, statusOf } from './error-status.js';
import { DESCRIPTORS } from './generated/descriptors.js';
import type { StreamCall } from './introspection-calls.js';

/* What answers health checks and reflection. Both libraries parse .proto files while they are loaded: see introspection-calls.ts. */

/** Named for health checks, beside the server as a whole, which is ''. */
const PARTS = ['', 'robustmq.v1.Cluster', 'robustmq.v1.Catalogue', 'robustmq.v1.Streams', 'robustmq.v1.Mqtt'];
/** Of a FileDescriptorSet: `repeated FileDescriptorProto file = 1`, length-delimited. */
const FILE_TAG = 0x0a;
/** A request has only a name, and the libraries repeat it in their errors. */
const REQUEST_BYTES_MAX = 1024;

export interface Introspection {
  setServing(isServing: boolean): void;
  /** @param path of the method. Messages are as they are on the wire. */
  answer(path: string, request: Buffer, callback: Answer<Buffer>): void;
  stream(path: string, call: StreamCall): void;
}

interface Method {
  readonly definition: MethodDefinition<unknown, unknown>;
  /** Of the library: it takes what its kind of call has. */
  readonly run: (...call: readonly unknown[]) => unknown;
}

export function openIntrospection(isServing: boolean): Introspection {
  const methods = new Map<string, Method>();
  // Both libraries take this for the server.
  const server = {
    addService(definitions: Readonly<Record<string, object>>, implementation: Readonly<Record<string, unknown>>): void {
      for (const [name, definition] of Object.entries(definitions)) {
        const run = implementation[name] ?? implementation[name.charAt(0).toLowerCase() + name.slice(1)];
        assert(isDefinition(definition) && typeof run === 'function', 'a library offers only what it can do');
        methods.set(definition.path, { definition, run: (...call) => Reflect.apply(run, implementation, call) });
      }
    },
  };
  const health = new Health();
  const setServing = (is: boolean): void => {
    for (const part of PARTS) health.setStatus(part, is ? 'SERVING' : 'NOT_SERVING');
  };
  setServing(isServing);
  health.addToServer(server);
  const { Check } = healthDefinition;
  // The library wants what a loader of .proto files gives, and of that uses the descriptors alone.
  new Reflection({ served: { ...Check.requestType, fileDescriptorProtos: descriptors() } }).addToServer(server);
  const methodOf = (path: string): Method => {
    const method = methods.get(path);
    assert(method !== undefined, 'each method that is registered is in a library');
    return method;
  };
  return {
    setServing,
    answer(path, request, callback) {
      const { definition, run } = methodOf(path);
      const decoded = decode(definition, request);
      if (decoded === null) return callback(malformed());
      run({ request: decoded }, (error: Parameters<Answer<Buffer>>[0], value: unknown) =>
        callback(error, error === null ? definition.responseSerialize(value) : null),
      );
    },
    stream(path, call) {
      const { definition, run } = methodOf(path);
      const withRequest = (bytes: Buffer, take: (request: unknown) => void): void => {
        const request = decode(definition, bytes);
        if (request === null) call.emit('error', malformed());
        else take(request);
      };
      const stream = {
        on: (event: string, take: (message?: unknown) => void) =>
          call.on(event, event === 'data' ? (bytes: Buffer) => withRequest(bytes, take) : () => take()),
        write: (message: unknown) => call.write(definition.responseSerialize(message)),
        end: () => call.end(),
      };
      if ('request' in call) withRequest(call.request, (request) => run({ ...stream, request }));
      else run(stream);
    },
  };
}

/** @returns null if the request is too long or malformed. */
function decode(definition: Method['definition'], bytes: Buffer): unknown {
  try {
    return bytes.length > REQUEST_BYTES_MAX ? null : definition.requestDeserialize(bytes);
  } catch {
    return null;
  }
}

function malformed(): ReturnType<typeof statusOf> {
  return statusOf(invalidRequest(`the request is malformed, or has more than ${REQUEST_BYTES_MAX} bytes`));
}

function isDefinition(value: object): value is MethodDefinition<unknown, unknown> {
  return 'path' in value && 'requestDeserialize' in value && 'responseSerialize' in value;
}

function descriptors(): Buffer[] {
  const reader = new BinaryReader(Buffer.from(DESCRIPTORS, 'base64'));
  const files: Buffer[] = [];
  while (reader.pos < reader.len && reader.uint32() === FILE_TAG) files.push(Buffer.from(reader.bytes()));
  return files;
}
