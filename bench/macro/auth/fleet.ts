import { setMaxListeners } from 'node:events';
import { connect } from 'node:net';
import mqttPacket, { type Packet } from 'mqtt-packet';

/*
  Devices that come back after the broker was away, as MQTT.js and Paho do it: each opens a connection, says who it is and waits for CONNACK. Whoever hears
  another code than 0, or whose connection ends, tries again after its delay. Paho doubles that, MQTT.js does not.
*/

export interface Account {
  readonly username: string;
  readonly password: string;
}

export interface FleetOptions {
  /** Milliseconds until a client gives up waiting for CONNACK. */
  readonly patienceMs: number;
  readonly delayMs: number;
  readonly delayMsMax: number;
}

export const AS_CLIENTS_DO: FleetOptions = { patienceMs: 30_000, delayMs: 1000, delayMsMax: 5000 };

export interface FleetOutcome {
  /** Milliseconds from the first CONNECT of all until each was let in, in that order. */
  readonly admittedMs: readonly number[];
  /** Milliseconds from each CONNECT to its answer, ascending. */
  readonly answeredMs: readonly number[];
  /** Answers that said to come later. */
  readonly busy: number;
  /** Connections that ended, or were given up, without an answer to CONNECT. */
  readonly dropped: number;
}

const BUSY_CODES: readonly number[] = [3, 0x89];

type Answer = number | 'dropped';

/** Resolves when all are in. Their connections stay until `signal` is aborted; who is not in by then gives up. */
export async function comeBack(
  port: number,
  accounts: readonly Account[],
  options: FleetOptions,
  signal: AbortSignal,
): Promise<FleetOutcome> {
  setMaxListeners(0, signal); // One for each connection.
  const startedMs = performance.now();
  const admittedMs: number[] = [];
  const answeredMs: number[] = [];
  let busy = 0;
  let dropped = 0;

  const live = async ({ username, password }: Account, number: number): Promise<void> => {
    const version = number % 2 === 0 ? 4 : 5;
    let delayMs = options.delayMs;
    while (!signal.aborted) {
      const askedMs = performance.now();
      const answer = await knock(port, version, username, password, options.patienceMs, signal);
      if (signal.aborted) return;
      if (answer === 'dropped') dropped += 1;
      else answeredMs.push(performance.now() - askedMs);
      if (answer === 0) {
        admittedMs.push(performance.now() - startedMs);
        return;
      }
      if (answer !== 'dropped' && !BUSY_CODES.includes(answer)) throw new Error(`${username}: CONNACK says ${answer}`);
      if (answer !== 'dropped') busy += 1;
      await new Promise((resolve) => setTimeout(resolve, delayMs));
      if (number % 4 < 2) delayMs = Math.min(options.delayMsMax, delayMs * 2);
    }
  };
  await Promise.all(accounts.map(live));
  return { admittedMs, answeredMs: answeredMs.sort((a, b) => a - b), busy, dropped };
}

function knock(port: number, version: 4 | 5, username: string, password: string, patienceMs: number, signal: AbortSignal): Promise<Answer> {
  return new Promise((resolve) => {
    const socket = connect(port, '127.0.0.1');
    const giveUp = (): void => void socket.destroy();
    const timer = setTimeout(giveUp, patienceMs);
    signal.addEventListener('abort', giveUp);
    const parser = mqttPacket.parser({ protocolVersion: version });
    parser.on('packet', (packet: Packet) => {
      if (packet.cmd !== 'connack') return;
      clearTimeout(timer);
      const code = (version === 5 ? packet.reasonCode : packet.returnCode) ?? -1;
      if (code !== 0) socket.end();
      resolve(code);
    });
    socket.on('data', (bytes: Buffer) => parser.parse(bytes));
    socket.on('error', () => {}); // The close follows.
    socket.on('close', () => {
      clearTimeout(timer);
      signal.removeEventListener('abort', giveUp);
      resolve('dropped');
    });
    const fields = { clientId: username, protocolVersion: version, clean: true, keepalive: 0, username, password: Buffer.from(password) };
    socket.write(mqttPacket.generate({ cmd: 'connect', ...fields }, { protocolVersion: version }));
  });
}
