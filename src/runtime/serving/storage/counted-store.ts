import { lengthOf } from '../../../base/byte-pieces.js';
import type { ObjectStore } from '../../../storage/objects/ports.js';
import type { RequestKind, StoreCounts } from './status.js';

/** Wraps a store, counts its requests and bytes, and reports each answer and each piece that arrives or is sent as progress. */
export function countedStore(
  store: ObjectStore,
  counts: StoreCounts,
  onProgress: (receivedBytes: number) => void,
  onSent: () => void,
): ObjectStore {
  const counted = async <Result>(kind: RequestKind, bytesUp: number, request: Promise<Result>): Promise<Result> => {
    counts.requests[kind] += 1;
    const result = await request;
    counts.bytesUp += bytesUp;
    onProgress(0);
    return result;
  };
  return {
    engine: store.engine,
    settleMs: store.settleMs,
    put: (name, pieces, signal) => counted('put', lengthOf(pieces), store.put(name, pieces, signal, onSent)),
    create: (name, bytes, signal) => counted('create', bytes.length, store.create(name, bytes, signal)),
    get: (name, range, take, signal) => {
      const takeCounted = (piece: Uint8Array): void => {
        counts.bytesDown += piece.length;
        onProgress(piece.length);
        take(piece);
      };
      return counted('get', 0, store.get(name, range, takeCounted, signal));
    },
    head: (name, signal) => counted('head', 0, store.head(name, signal)),
    list: (folder, next, signal) => counted('list', 0, store.list(folder, next, signal)),
    delete: (name, signal) => counted('delete', 0, store.delete(name, signal)),
    close: () => store.close(),
  };
}
