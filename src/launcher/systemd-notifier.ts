import type { Logger } from '../base/logger.js';
import type { SendDatagram } from './ports.js';

/* Tells systemd the state of the server, for units with Type=notify or Type=notify-reload. The protocol is that of sd_notify(3). */

/** While the server starts, it moves systemd's deadline to this far ahead. A recovery may hold the main thread for a while. */
const START_EXTENSION_US = 300_000_000;
const START_EXTENSION_INTERVAL_MS = 10_000;
/** The queue of systemd's socket can be full during a boot. */
const RETRY_MS = 100;

export class SystemdNotifier {
  readonly #address: string;
  readonly #send: SendDatagram;
  readonly #log: Logger;
  /** Sends the latest message again. Each message has the whole state, so a newer one replaces it. */
  #timer: NodeJS.Timeout | undefined;
  #hasWarned = false;

  /** @param address the value of NOTIFY_SOCKET; if it is empty, nothing is sent. */
  constructor(address: string, send: SendDatagram, log: Logger) {
    this.#address = address;
    this.#send = send;
    this.#log = log;
  }

  starting(): void {
    const status = 'STATUS=Starting: opening the data, or waiting for other nodes';
    this.#notify([`EXTEND_TIMEOUT_USEC=${START_EXTENSION_US}`, status], START_EXTENSION_INTERVAL_MS);
  }

  /** Also ends a reload, whether it succeeded or not. */
  ready(): void {
    this.#notify(['READY=1', 'STATUS=Ready']);
  }

  reloading(): void {
    this.#notify(['RELOADING=1', `MONOTONIC_USEC=${process.hrtime.bigint() / 1000n}`, 'STATUS=Reloading the settings']);
  }

  stopping(): void {
    this.#notify(['STOPPING=1', 'STATUS=Stopping']);
  }

  close(): void {
    clearTimeout(this.#timer);
  }

  #notify(lines: readonly string[], repeatMs?: number): void {
    if (this.#address === '') return;
    clearTimeout(this.#timer);
    const fault = this.#send(this.#address, `${lines.join('\n')}\n`);
    const againMs = fault === 'EAGAIN' ? RETRY_MS : repeatMs;
    if (againMs !== undefined) this.#timer = setTimeout(() => this.#notify(lines, repeatMs), againMs).unref();
    if (fault === null || fault === 'EAGAIN' || this.#hasWarned) return;
    this.#hasWarned = true;
    this.#log.warn('systemd.unreachable', 'cannot notify systemd; a unit with Type=notify will not become active', {
      socket: this.#address,
      reason: fault,
    });
  }
}
