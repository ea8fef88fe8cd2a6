import type { MessagePort } from 'node:worker_threads';
import { hubPortOf } from './message-port.js';
import type { HubNotice, HubPort, PipeNotice } from './ports.js';
import { ThreadPipes } from './thread-pipes.js';

/** The port of a shard thread, which can also open pipes. @param isSecure whether the links between nodes use TLS. */
export function pipedPortOf(port: MessagePort, isSecure: boolean): HubPort {
  const pipes = new ThreadPipes((request) => port.postMessage(request), isSecure);
  return {
    ...hubPortOf(port),
    pipes,
    onNotice(take) {
      port.on('message', (notice: HubNotice | PipeNotice) => {
        if (notice.kind === 'ring' || notice.kind === 'socket') pipes.onNotice(notice);
        else take(notice);
      });
    },
  };
}
