import { randomInt } from 'node:crypto';
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { claimPort } from '../../src/transport/websocket/claim-port.js';

/** These ports lie above Linux's ephemeral range, and above the range in which a broker picks a WebSocket port. */
const PORT_MIN = 61_000;
const PORT_MAX = 65_535;
const TRIES_MAX = 64;

/**
 * Returns a free loopback port for a server that starts later, or restarts on the same port.
 * A UDP socket with the same number reserves the port against other tests until this process ends.
 */
export async function freePort(): Promise<number> {
  for (let tries = 1; ; tries += 1) {
    const port = randomInt(PORT_MIN, PORT_MAX + 1);
    const reservation = createSocket('udp4').unref();
    try {
      const bound = once(reservation, 'listening');
      reservation.bind(port, '127.0.0.1');
      await bound;
      return await claimPort('127.0.0.1', port);
    } catch (error) {
      reservation.close();
      if (tries === TRIES_MAX) throw error;
    }
  }
}
