import { BinaryReader } from '@bufbuild/protobuf/wire';

/** A message of 4 MiB can have two million empty fields, and each would become an object. A field takes two steps. */
const DECODING_STEPS_MAX = 200_000;

/** Reads a Protobuf request from outside, and throws a RangeError if it has too many fields. */
export class BoundedReader extends BinaryReader {
  constructor(bytes: Uint8Array) {
    super(bytes);
    const read = this.uint32.bind(this);
    let stepsLeft = DECODING_STEPS_MAX;
    this.uint32 = (): number => {
      stepsLeft -= 1;
      if (stepsLeft < 0) throw new RangeError('it has too many fields');
      return read();
    };
  }
}

/** @param deserialize a `requestDeserialize` of ts-proto. It passes its argument on to `decode`, which also takes a reader. */
export function decodeBounded<Request>(deserialize: (bytes: Buffer) => Request, bytes: Buffer): Request {
  return Reflect.apply(deserialize, undefined, [new BoundedReader(bytes)]);
}
