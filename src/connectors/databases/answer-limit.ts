import type { Socket } from 'node:net';

const ANSWER_MIB_MAX = 64;
const LOOK_MS = 100;

/**
 * Drivers buffer whatever a server sends, so this closes a connection that receives too much for one call. It polls, because a socket
 * under TLS emits no data. The limit leaves room for an error that quotes a large row.
 * @returns the function to call before each request.
 */
export function limitAnswers(socket: Socket): () => void {
  let start = 0;
  const timer = setInterval(() => {
    if (socket.destroyed) clearInterval(timer);
    else if (socket.bytesRead - start > ANSWER_MIB_MAX * 2 ** 20)
      socket.destroy(new Error(`The server's answer exceeds ${ANSWER_MIB_MAX} MiB.`));
  }, LOOK_MS).unref();
  return () => {
    start = socket.bytesRead;
  };
}
