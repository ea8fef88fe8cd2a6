import type { MessagePort } from 'node:worker_threads';
import { StorageHost } from './host.js';
import type { StorageHandOver, StorageOrder } from './orders.js';

/** Serves the remote store on this thread until main ends it. */
export async function runStorage(handOver: StorageHandOver, port: MessagePort): Promise<void> {
  process.on('uncaughtException', (error) => {
    port.postMessage({ kind: 'failed', error });
    process.exit(1);
  });
  const host = new StorageHost(handOver, (notice) => port.postMessage(notice));
  port.on('message', (order: StorageOrder) => host.onOrder(order));
}

export function isStorageHandOver(value: unknown): value is StorageHandOver {
  return typeof value === 'object' && value !== null && 'config' in value && 'cacheDirectory' in value;
}
