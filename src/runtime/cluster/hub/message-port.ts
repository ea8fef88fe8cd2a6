import type { MessagePort } from 'node:worker_threads';
import type { HubPort } from './ports.js';

/** Wraps the port that `Hub.openPort` made for this thread. A packet's memory moves to the hub without being copied. */
export function hubPortOf(port: MessagePort): HubPort {
  return {
    post: (request) => port.postMessage(request, request.kind === 'packet' ? [request.bytes.buffer as ArrayBuffer] : []),
    onNotice: (take) => void port.on('message', take),
    close: () => port.close(),
  };
}
