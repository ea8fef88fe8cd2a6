import type { MqttClient } from 'mqtt';
import { READINGS_FILTER } from './fleet.js';
import { Account } from './ledger.js';
import { dial, idOf, PERSISTENT_5, subscribe, WSS } from './mqtt-clients.js';
import { PASSWORD, type Site } from './site.js';

/** A slow browser takes this long for each message, which is less than a fifth of the fleet's rate. */
const SLOW_MS = 250;

/** A page that shows all readings, with MQTT.js over WebSocket. With a clean session it misses those that come while it reconnects. */
export class Browser {
  readonly account: Account;
  readonly isPersistent: boolean;
  isSlow: boolean;
  readonly #client: MqttClient;

  constructor(site: Site, node: number, session: 'clean' | 'persistent', pace: 'fast' | 'slow') {
    this.account = new Account(`the ${pace} browser with a ${session} session`);
    this.isPersistent = session === 'persistent';
    this.isSlow = pace === 'slow';
    const options = { ...WSS, ca: site.ca, username: 'browser', password: PASSWORD, clientId: `browser-${session}-${pace}` };
    this.#client = dial(site.members, node, { ...options, ...(this.isPersistent ? PERSISTENT_5 : {}) });
    // The client acknowledges a message, and reads the next one, when this calls back.
    this.#client.handleMessage = ({ payload }, done): void => {
      this.account.receive(idOf(Buffer.from(payload)));
      if (this.isSlow) setTimeout(done, SLOW_MS);
      else done();
    };
  }

  subscribe(): Promise<void> {
    return subscribe(this.#client, READINGS_FILTER);
  }
}
