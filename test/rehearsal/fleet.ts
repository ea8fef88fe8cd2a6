import { pbkdf2Sync, randomBytes } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import type { MqttClient } from 'mqtt';
import type { SeededRandom } from '../../src/base/random.js';
import { Account, Ledger } from './ledger.js';
import type { Machine } from './machine.js';
import { dial, idOf, MQTTS, PERSISTENT_5, subscribe } from './mqtt-clients.js';
import { PASSWORD, type Site } from './site.js';
import { DEADLINE_MS, report } from './waiting.js';

export const READINGS_FILTER = 'devices/+/readings';

/** The first devices stay connected, and each sends a reading every few seconds. All others sleep. */
const AWAKE_DEVICES = 200;
const READING_EVERY_MS = 10_000;
const COMMAND_EVERY_MS = 200;
/** A few sleeping devices at a time wake, send a reading, take their commands and leave. */
const WAKING_AT_ONCE = 2;
const WAKE_MS = 1000;
const VISITS_AT_ONCE = 400;
/** The default of mosquitto_passwd. */
const HASH_ITERATIONS = 101;

/** Devices with persistent sessions and a user each, and the application that sends them commands. Half of them speak MQTT 3.1.1, and half use a wildcard. */
export class Fleet {
  readonly size: number;
  readonly readings = new Ledger();
  readonly commands = new Ledger();
  /** The commands that have reached the device they were meant for. */
  readonly obeyed = new Account('the fleet');
  readonly faults: string[] = [];
  readonly #site: Site;
  readonly #ca: Buffer;
  readonly #random: SeededRandom;
  readonly #connected = new Set<number>();
  #enrolled = 0;
  #isRunning = false;
  #loops: Promise<unknown> = Promise.resolve();

  constructor(site: Site, size: number, random: SeededRandom) {
    this.size = size;
    this.#site = site;
    this.#ca = site.ca;
    this.#random = random;
  }

  /** Returns the devices' users in the form of Mosquitto's password file. */
  passwordFile(): string {
    const lineOf = (device: number): string => {
      const salt = randomBytes(12);
      const hash = pbkdf2Sync(passwordOf(device), salt, HASH_ITERATIONS, 64, 'sha512');
      return `device-${device}:$7$${HASH_ITERATIONS}$${salt.toString('base64')}$${hash.toString('base64')}\n`;
    };
    return Array.from({ length: this.size }, (_, device) => lineOf(device)).join('');
  }

  /** Further devices connect for the first time, subscribe to their commands and leave, until this many have sessions. */
  async enrol(count: number): Promise<void> {
    const devices = Array.from({ length: count - this.#enrolled }, (_, at) => this.#enrolled + at);
    await this.#visitEach(devices, async (device) => {
      const client = this.#dial(device, this.#site.members, this.obeyed);
      await subscribe(client, `devices/${device}/commands/${device % 4 < 2 ? '#' : 'set'}`);
      await client.endAsync();
    });
    this.#enrolled = count;
    report(`${count} devices have sessions`);
  }

  start(): void {
    this.#isRunning = true;
    const awake = this.#all().slice(0, AWAKE_DEVICES);
    const loops = [...awake.map((device) => this.#stayAwake(device)), ...Array.from({ length: WAKING_AT_ONCE }, () => this.#wakeInTurn())];
    this.#loops = Promise.all([...loops, this.#sendCommands()]);
  }

  /** Returns when every publish has its outcome and all clients have left. */
  stop(): Promise<unknown> {
    this.#isRunning = false;
    return within('the fleet stops', this.#loops);
  }

  /** Wakes devices at these machines. Each must find its session, and stays until the account has its commands among the given ones. */
  collect(devices: readonly number[], commands: readonly string[], machines: readonly Machine[], account: Account): Promise<void> {
    const byDevice = new Map<number, string[]>();
    for (const id of commands) byDevice.set(deviceOf(id), [...(byDevice.get(deviceOf(id)) ?? []), id]);
    return this.#visitEach(devices, async (device) => {
      const client = await this.#resume(device, machines, account);
      while (byDevice.get(device)?.some((id) => account.countOf(id) === 0)) await sleep(20);
      await client.endAsync();
    });
  }

  /** Wakes all devices, and waits for every acknowledged command. */
  collectAll(): Promise<void> {
    return this.collect(this.#all(), this.commands.acknowledged, this.#site.members, this.obeyed);
  }

  #all(): number[] {
    return Array.from({ length: this.#enrolled }, (_, device) => device);
  }

  async #visitEach(devices: readonly number[], visit: (device: number) => Promise<void>): Promise<void> {
    const next = devices.values();
    const visitInTurn = async (): Promise<void> => {
      for (const device of next) await within(`device ${device} is served`, visit(device));
    };
    await Promise.all(Array.from({ length: VISITS_AT_ONCE }, visitInTurn));
  }

  #dial(device: number, machines: readonly Machine[], account: Account): MqttClient {
    const login = { clientId: `device-${device}`, username: `device-${device}`, password: passwordOf(device) };
    // A device does not subscribe again, so that a lost subscription shows as missing commands.
    const session = { ...(device % 2 === 0 ? PERSISTENT_5 : { clean: false }), resubscribe: false };
    const client = dial(machines, this.#random.below(machines.length), { ...MQTTS, ca: this.#ca, ...login, ...session });
    return client.on('message', (_topic, payload) => {
      const id = idOf(payload);
      if (deviceOf(id) === device) account.receive(id);
      else this.faults.push(`device ${device} got the command ${id}`);
    });
  }

  #resume(device: number, machines: readonly Machine[], account: Account): Promise<MqttClient> {
    const client = this.#dial(device, machines, account);
    return new Promise((resolve) => {
      client.on('connect', ({ sessionPresent }) => {
        if (!sessionPresent) this.faults.push(`device ${device} has lost its session`);
        resolve(client);
      });
    });
  }

  #sendReading(client: MqttClient, device: number): Promise<void> {
    const publish = (id: string) => client.publishAsync(`devices/${device}/readings`, JSON.stringify({ id, temp: 21.5 }), { qos: 1 });
    return this.readings.send(String(device), publish);
  }

  async #stayAwake(device: number): Promise<void> {
    await sleep((device * READING_EVERY_MS) / AWAKE_DEVICES);
    const client = await this.#resume(device, this.#site.members, this.obeyed);
    while (this.#isRunning) await Promise.all([this.#sendReading(client, device), sleep(READING_EVERY_MS)]);
    await client.endAsync();
  }

  async #wakeInTurn(): Promise<void> {
    while (this.#isRunning) {
      const device = AWAKE_DEVICES + this.#random.below(this.#enrolled - AWAKE_DEVICES);
      if (this.#connected.has(device)) continue;
      this.#connected.add(device);
      const client = await this.#resume(device, this.#site.members, this.obeyed);
      await Promise.all([this.#sendReading(client, device), sleep(WAKE_MS)]);
      await client.endAsync();
      this.#connected.delete(device);
    }
  }

  async #sendCommands(): Promise<void> {
    const client = dial(this.#site.members, 0, { ...MQTTS, ca: this.#ca, protocolVersion: 5, username: 'control', password: PASSWORD });
    const sends: Promise<void>[] = [];
    while (this.#isRunning) {
      const device = this.#random.below(sends.length % 4 === 0 ? AWAKE_DEVICES : this.#enrolled);
      const publish = (id: string) => client.publishAsync(`devices/${device}/commands/set`, JSON.stringify({ id }), { qos: 1 });
      sends.push(this.commands.send(String(device), publish));
      await sleep(COMMAND_EVERY_MS);
    }
    await Promise.all(sends);
    await client.endAsync();
  }
}

/** The id of a message begins with the number of its device. */
export function deviceOf(id: string): number {
  return Number.parseInt(id, 10);
}

function passwordOf(device: number): string {
  return `secret-${device}`;
}

function within<Result>(what: string, work: Promise<Result>): Promise<Result> {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => reject(new Error(`Waited in vain until ${what}.`)), DEADLINE_MS);
    work.then(resolve, reject).finally(() => clearTimeout(timer));
  });
}
