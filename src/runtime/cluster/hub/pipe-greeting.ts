import type { Socket } from 'node:net';
import { loadNative } from '../../../native/binding.js';

/*
  The connection of a pipe goes to the port of the hub, and begins with a greeting:

    "RMQP" name:16

  The name is the first part of a random ticket, which the dialling thread has received over the authenticated link of the two hubs. It
  is accepted once. The rest of the ticket is the key for TLS, and is never sent on this connection.
*/
const MAGIC = Buffer.from('RMQP');
const NAME_BYTES = 16;
const GREETING_BYTES = MAGIC.length + NAME_BYTES;
export const TICKET_BYTES: number = NAME_BYTES + 32;

export function nameOf(ticket: Uint8Array): string {
  return Buffer.from(ticket).toString('hex', 0, NAME_BYTES);
}

export function secretOf(ticket: Uint8Array): Buffer {
  return Buffer.from(ticket.subarray(NAME_BYTES));
}

export function greetingOf(ticket: Uint8Array): Buffer {
  return Buffer.concat([MAGIC, ticket.subarray(0, NAME_BYTES)]);
}

/** Reads the start of a connection. `done` gets the name of its ticket, or null if it is no pipe; then the bytes are put back. */
export function readPipeGreeting(socket: Socket, done: (name: string | null) => void): void {
  let bytes = Buffer.alloc(0);
  const onData = (chunk: Buffer): void => {
    bytes = Buffer.concat([bytes, chunk]);
    const isPipe = bytes.subarray(0, MAGIC.length).equals(MAGIC.subarray(0, bytes.length));
    if (isPipe && bytes.length < GREETING_BYTES) return;
    socket.off('data', onData).pause();
    if (!isPipe) socket.unshift(bytes);
    done(isPipe ? nameOf(bytes.subarray(MAGIC.length)) : null);
  };
  socket.on('data', onData);
}

/** Node.js cannot move a socket between threads. @returns a second descriptor of the connection, or a negative number. */
export function duplicateSocket(socket: Socket): number {
  const native = loadNative();
  const descriptor: unknown = Reflect.get(socket, '_handle')?.fd;
  return 'unavailable' in native || typeof descriptor !== 'number' || descriptor < 0 ? -1 : native.duplicateDescriptor(descriptor);
}
