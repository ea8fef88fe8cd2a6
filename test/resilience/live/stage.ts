import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import type { IConnackPacket, IConnectPacket, IPublishPacket } from 'mqtt-packet';
import { stringify } from 'smol-toml';
import { askControl } from '../../../src/launcher/control-client.js';
import { RELOAD_REPORT, type ReloadReport } from '../../../src/launcher/status-page.js';
import { RawClient } from '../../clients/raw-client.js';
import type { BrokerProcess } from '../../harness/broker-process.js';
import { startMeasured } from '../../harness/resources.js';
import { merged } from '../../harness/settings.js';
import { eventually } from '../deadline.js';
import { Crowd } from './crowd.js';

/** As in a settings file. */
export interface Table {
  readonly [key: string]: unknown;
}

/** Clients of the crowd and of the observers come in by this. */
export const PASSWORD: { readonly username: string; readonly password: Buffer } = { username: 'ann', password: Buffer.from('secret') };
/** PASSWORD as the mosquitto_passwd of 1.x writes it. */
const PASSWORD_LINE = 'ann:$6$MDEyMzQ1Njc4OWFi$qEXipeLbgxRlwd06QHfY5WITkUZg0jLg9SZbXzq3ifXjfj+v3GbJGrSfC5PAg3UNCS+UFfbhUIZX4bmIAs330w==\n';

/** A broker in a process of its own whose settings file is written again and again while a crowd is connected. */
export class Stage {
  readonly context: TestContext;
  readonly broker: BrokerProcess;
  readonly crowd: Crowd;
  readonly #base: Table;

  static async open(context: TestContext): Promise<Stage> {
    const settings = ['runtime.shards=3', 'grpc.enabled=false', 'mqtt.wss.enabled=false', 'mqtt.overload.lag_max=1m'];
    const broker = await startMeasured(context, settings);
    const passwords = join(broker.dataPath, 'passwords');
    writeFileSync(passwords, PASSWORD_LINE);
    const base = {
      auth: {
        anonymous: true,
        chain: ['certificate', 'psk', 'users', 'staff'],
        sources: [{ name: 'staff', type: 'password-file', path: passwords }],
      },
    };
    const stage = new Stage(context, broker, base);
    await stage.change({});
    await stage.crowd.enter(context, broker);
    return stage;
  }

  private constructor(context: TestContext, broker: BrokerProcess, base: Table) {
    this.context = context;
    this.broker = broker;
    this.crowd = new Crowd();
    this.#base = base;
  }

  /** Writes the settings and has them read, as `robust-server reload` does. @param settings beside those that each of these tests has. */
  async change(settings: Table): Promise<ReloadReport> {
    writeFileSync(join(this.broker.dataPath, 'override.toml'), stringify(merged(this.#base, settings)));
    const answer = await askControl(this.broker.dataPath, { verb: 'reload' }, 30_000);
    assert.ok(answer !== null, 'the broker answers');
    return RELOAD_REPORT.parse(answer.body);
  }

  /** What `robust-ctl` would be told. */
  async ask(question: string, ask: object = {}): Promise<unknown> {
    const answer = await askControl(this.broker.dataPath, { verb: 'ask', question, ask }, 10_000);
    return answer?.body;
  }

  /** A client that says what a test wants; with an empty user name nothing of who it is. Its CONNACK may refuse it. */
  async client(fields: Partial<IConnectPacket> = {}, listener = 'mqtt.tcp'): Promise<{ client: RawClient; connack: IConnackPacket }> {
    const { username = PASSWORD.username, ...others } = fields;
    const client = await RawClient.open(this.context, this.broker.urlOf(listener));
    client.say({
      cmd: 'connect',
      protocolVersion: 5,
      clientId: `observer-${Math.random().toString(36).slice(2)}`,
      clean: true,
      keepalive: 0,
      ...(username === '' ? others : { ...PASSWORD, ...others, username }),
    });
    return { client, connack: await client.hear('connack') };
  }

  /** A connection that says nothing. */
  silent(): Promise<RawClient> {
    return RawClient.open(this.context, this.broker.urlOf('mqtt.tcp'));
  }

  /** What the acknowledgement of a publish says. */
  async publish(client: RawClient, fields: Partial<IPublishPacket> & { readonly topic: string }): Promise<number> {
    const messageId = this.#takeId();
    client.say({ cmd: 'publish', payload: 'x', qos: 1, dup: false, retain: false, messageId, ...fields });
    await client.until(
      () => client.isClosed || client.packets.some((packet) => packet.cmd === 'puback' && packet.messageId === messageId),
      'a puback',
    );
    const puback = client.packets.find((packet) => packet.cmd === 'puback' && packet.messageId === messageId);
    return puback?.cmd === 'puback' ? (puback.reasonCode ?? 0) : reasonOfEnd(client);
  }

  /** What SUBACK says. */
  async subscribe(client: RawClient, topic: string, qos: 0 | 1 | 2 = 1): Promise<number> {
    const messageId = this.#takeId();
    client.say({ cmd: 'subscribe', messageId, subscriptions: [{ topic, qos }] });
    await client.until(
      () => client.isClosed || client.packets.some((packet) => packet.cmd === 'suback' && packet.messageId === messageId),
      'a suback',
    );
    const suback = client.packets.find((packet) => packet.cmd === 'suback' && packet.messageId === messageId);
    return suback?.cmd === 'suback' ? Number(suback.granted[0]) : reasonOfEnd(client);
  }

  #messageId = 0;
  #takeId(): number {
    this.#messageId = (this.#messageId % 60_000) + 1;
    return this.#messageId;
  }
}

/** Of the DISCONNECT that ended it; -1: it had none. */
export function reasonOfEnd(client: RawClient): number {
  const packet = client.packets.find(({ cmd }) => cmd === 'disconnect');
  return packet?.cmd === 'disconnect' ? (packet.reasonCode ?? 0) : -1;
}

/** Looks again until it is so, or the time is over. @returns what it saw last. */
export async function lastSeen<T>(look: () => Promise<T> | T, isSo: (seen: T) => boolean, timeoutMs = 5000): Promise<T> {
  let seen = await look();
  const lookAgain = async (): Promise<boolean> => {
    if (isSo(seen)) return true;
    seen = await look();
    return isSo(seen);
  };
  await eventually('what is seen is as it should be', lookAgain, timeoutMs).catch(() => {}); // The caller judges it.
  return seen;
}
