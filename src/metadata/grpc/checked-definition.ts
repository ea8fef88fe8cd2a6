import type { ServiceDefinition as Definition } from '@grpc/grpc-js';
import { decodeBounded } from '../../wire/bounded-protobuf.js';
import { CallFailure, invalidRequest, tooMuch } from './error-status.js';

/** Of a request of the public API. Peers may send more by the same port, so the server's own limit is not enough. */
export const REQUEST_BYTES_MAX: number = 4 * 1024 * 1024;

/** A request, or why it is none: the library would call both a fault of ours. */
export type Checked<Q> = Q | CallFailure;

/** Gives the same methods, whose requests arrive as `Checked`. @param decode runs the deserializer of a method. */
type CheckDefinition = (definition: Definition, decode?: typeof decodeBounded) => Definition;

/** @param onRequest is told the size of each request, even of one that is refused. */
export function checkedDefinitions(onRequest: (bytes: number) => void = () => {}): CheckDefinition {
  return (definition, decode = decodeBounded) =>
    Object.fromEntries(
      Object.entries(definition).map(([name, method]) => [
        name,
        { ...method, requestDeserialize: checked((bytes) => decode(method.requestDeserialize, bytes), onRequest) },
      ]),
    );
}

function checked<Q>(parse: (bytes: Buffer) => Q, onRequest: (bytes: number) => void): (bytes: Buffer) => Checked<Q> {
  return (bytes) => {
    onRequest(bytes.length);
    if (bytes.length > REQUEST_BYTES_MAX) return tooMuch(`a request can have at most ${REQUEST_BYTES_MAX} bytes`);
    try {
      return parse(bytes);
    } catch (error) {
      return invalidRequest(error instanceof Error ? error.message : 'the request is malformed'); // Whatever the decoder finds wrong.
    }
  };
}

/** @throws CallFailure */
export function requestOf<Q>(request: Checked<Q>): Q {
  if (request instanceof CallFailure) throw request;
  return request;
}
