import type { Packet } from 'mqtt-packet';
import { type Login, MqttLink } from './mqtt-link.js';
import { CommandCheck, type CommandFaults, chosenDevices, commandPayload, fill, type SleepersPlan, statePayload } from './sleepers-plan.js';

const PACKET_IDS = 65_535;

/** Called for each device, state or command that is done, with the time at which it began, from `performance.now()`. */
export type OnDone = (beganMs: number) => void;

/** What becomes of a device after its visit: its session sleeps, it stays connected, or its session ends. */
type Fate = 'sleeps' | 'stays' | 'ends';

interface Message {
  readonly topic: string;
  readonly payload: string;
  readonly retain: boolean;
}

/** Carries out the phases of the load. Each rejects with a LoadFailure at the first client that is refused or loses its connection. */
export class SleeperFleet {
  readonly faults: CommandFaults & { lostSessions: number } = { missing: 0, duplicated: 0, outOfOrder: 0, unexpected: 0, lostSessions: 0 };
  readonly #plan: SleepersPlan;
  readonly #links = new Set<MqttLink>();
  readonly #held: MqttLink[] = [];
  #isStopped = false;

  constructor(plan: SleepersPlan) {
    this.#plan = plan;
  }

  /** Closes all connections, which ends the running phase. */
  stop(): void {
    this.#isStopped = true;
    for (const link of this.#links) link.close();
  }

  /** Gives each device a persistent session with its subscriptions, and its retained state. */
  create(onDone: OnDone): Promise<void> {
    return this.#forEachDevice(null, 'sleeps', (link, device) => this.#setUp(link, device, onDone));
  }

  /** Like `create`, but the devices stay connected until `release`. */
  hold(onDone: OnDone): Promise<void> {
    return this.#forEachDevice(null, 'stays', (link, device) => this.#setUp(link, device, onDone));
  }

  /** Disconnects the devices of `hold`. It rejects if one of them has lost its connection, because the broker then held fewer. */
  async release(): Promise<void> {
    await this.#inParallel(this.#held.length, async (at) => {
      const link = this.#held[at];
      link.send({ cmd: 'pingreq' });
      await link.expect('pingresp');
      await link.disconnect();
      this.#close(link);
    });
    this.#held.length = 0;
  }

  /** Retains the state of each device over one connection, which creates no sessions. */
  retain(onDone: OnDone): Promise<void> {
    const plan = this.#plan;
    return this.#publishAll(plan.devices, onDone, (device) => ({
      topic: fill(plan.stateTopic, device),
      payload: statePayload(plan, device),
      retain: true,
    }));
  }

  /** Publishes the commands over one connection. Each chosen device gets its first command before any gets its second. */
  send(onDone: OnDone): Promise<void> {
    const plan = this.#plan;
    const devices = chosenDevices(plan);
    return this.#publishAll(devices.length * plan.commands, onDone, (sent) => {
      const device = devices[sent % devices.length];
      const payload = commandPayload(plan, device, Math.floor(sent / devices.length));
      return { topic: fill(plan.commandTopic, device), payload, retain: false };
    });
  }

  /** Connects the chosen devices, without subscribing again, and checks what they get. */
  wake(onDone: OnDone): Promise<void> {
    return this.#forEachDevice(chosenDevices(this.#plan), 'sleeps', async (link, device) => {
      const beganMs = performance.now();
      const check = new CommandCheck(this.#plan, device, this.faults);
      const take = (packet: Packet): void => {
        if (packet.cmd !== 'publish') return;
        check.onMessage(packet.topic, packet.payload.toString());
        if (packet.qos === 1) link.send({ cmd: 'puback', messageId: packet.messageId ?? 0 });
      };
      const takeUntil = async (endMs: number, isDone: () => boolean): Promise<void> => {
        while (!isDone() && performance.now() < endMs) {
          const packet = await link.next(endMs - performance.now());
          if (packet !== null) take(packet);
        }
      };
      const { sessionPresent } = await link.logIn();
      if (sessionPresent) await takeUntil(performance.now() + this.#plan.timeoutMs, () => check.missing === 0);
      else this.faults.lostSessions += 1;
      if (check.missing === 0) onDone(beganMs);
      // A duplicate may follow the last command.
      await takeUntil(performance.now() + this.#plan.lingerMs, () => false);
      link.send({ cmd: 'pingreq' });
      await link.expect('pingresp', take);
      this.faults.missing += check.missing;
    });
  }

  /** Deletes the sessions and the retained states. */
  remove(onDone: OnDone): Promise<void> {
    return this.#forEachDevice(null, 'ends', async (link, device) => {
      const beganMs = performance.now();
      await link.logIn();
      if (this.#plan.stateTopic !== '') await this.#retainState(link, device, '');
      onDone(beganMs);
    });
  }

  async #setUp(link: MqttLink, device: number, onDone: OnDone): Promise<void> {
    const { filters, stateTopic } = this.#plan;
    const beganMs = performance.now();
    await link.logIn();
    link.send({ cmd: 'subscribe', messageId: 1, subscriptions: filters.map((filter) => ({ topic: fill(filter, device), qos: 1 })) });
    const { granted } = await link.expect('suback');
    for (const code of granted) if (code !== 1) throw link.refusal('a subscription with QoS 1', Number(code));
    if (stateTopic !== '') await this.#retainState(link, device, statePayload(this.#plan, device));
    onDone(beganMs);
  }

  /** Publishes `count` messages with QoS 1 as the sender. */
  async #publishAll(count: number, onDone: OnDone, messageAt: (number: number) => Message): Promise<void> {
    const plan = this.#plan;
    const clientId = plan.clientId.replaceAll('{}', 'sender');
    const link = this.#open({ clientId, username: plan.senderUsername, password: plan.senderPassword, isPersistent: false }, 0);
    const { properties } = await link.logIn();
    const window = Math.min(plan.window, properties?.receiveMaximum ?? PACKET_IDS);
    const sentAtMs = new Map<number, number>();
    const awaitOne = async (): Promise<void> => {
      const id = await link.expectPuback();
      const beganMs = sentAtMs.get(id);
      if (beganMs !== undefined) onDone(beganMs);
      sentAtMs.delete(id);
    };
    for (let sent = 0; sent < count; sent += 1) {
      const messageId = 1 + (sent % PACKET_IDS);
      while (sentAtMs.size >= window || sentAtMs.has(messageId)) await awaitOne();
      const { topic, payload, retain } = messageAt(sent);
      sentAtMs.set(messageId, performance.now());
      link.send({ cmd: 'publish', topic, payload, qos: 1, messageId, retain, dup: false });
    }
    while (sentAtMs.size > 0) await awaitOne();
    await link.disconnect();
    this.#close(link);
  }

  async #retainState(link: MqttLink, device: number, payload: string): Promise<void> {
    link.send({ cmd: 'publish', topic: fill(this.#plan.stateTopic, device), payload, qos: 1, messageId: 2, retain: true, dup: false });
    await link.expectPuback();
  }

  /** Visits at most `concurrency` devices at a time. @param devices null for the whole fleet. */
  #forEachDevice(devices: Uint32Array | null, fate: Fate, visit: (link: MqttLink, device: number) => Promise<void>): Promise<void> {
    const { clientId, username, password } = this.#plan;
    return this.#inParallel(devices?.length ?? this.#plan.devices, async (at) => {
      const device = devices?.[at] ?? at;
      const login = {
        clientId: fill(clientId, device),
        username: fill(username, device),
        password: fill(password, device),
        isPersistent: fate !== 'ends',
      };
      const link = this.#open(login, at + 1);
      await visit(link, device);
      if (fate === 'stays') {
        this.#held.push(link);
        return;
      }
      await link.disconnect();
      this.#close(link);
    });
  }

  async #inParallel(count: number, visit: (at: number) => Promise<void>): Promise<void> {
    let next = 0;
    const work = async (): Promise<void> => {
      while (next < count && !this.#isStopped) {
        next += 1;
        await visit(next - 1);
      }
    };
    await Promise.all(Array.from({ length: Math.min(this.#plan.concurrency, count) }, work));
  }

  /** If the phase fails, the link stays open until `stop`. */
  #open(login: Login, number: number): MqttLink {
    const link = new MqttLink(this.#plan, login, number);
    this.#links.add(link);
    return link;
  }

  #close(link: MqttLink): void {
    this.#links.delete(link);
    link.close();
  }
}
