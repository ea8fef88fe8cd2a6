import type { Packet } from 'mqtt-packet';
import { type Login, MqttLink } from './mqtt-link.js';
import { CommandCheck, type CommandFaults, chosenDevices, commandPayload, fill, type SleepersPlan } from './sleepers-plan.js';

const PACKET_IDS = 65_535;

/** Called for each device or command that is done, with the time at which it began, from `performance.now()`. */
export type OnDone = (beganMs: number) => void;

/** Carries out the phases of the load. Each rejects with a LoadFailure at the first client that is refused or loses its connection. */
export class SleeperFleet {
  readonly faults: CommandFaults & { lostSessions: number } = { missing: 0, duplicated: 0, outOfOrder: 0, unexpected: 0, lostSessions: 0 };
  readonly #plan: SleepersPlan;
  readonly #links = new Set<MqttLink>();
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
    const { filters, stateTopic, size } = this.#plan;
    return this.#forEachDevice(null, true, async (link, device) => {
      const beganMs = performance.now();
      await link.logIn();
      link.send({ cmd: 'subscribe', messageId: 1, subscriptions: filters.map((filter) => ({ topic: fill(filter, device), qos: 1 })) });
      const { granted } = await link.expect('suback');
      for (const code of granted) if (code !== 1) throw link.refusal('a subscription with QoS 1', Number(code));
      if (stateTopic !== '') await this.#retainState(link, device, `state of ${device} `.padEnd(size, '.'));
      onDone(beganMs);
    });
  }

  /** Publishes the commands over one connection. Each chosen device gets its first command before any gets its second. */
  send(onDone: OnDone): Promise<void> {
    const plan = this.#plan;
    const clientId = plan.clientId.replaceAll('{}', 'sender');
    const login = { clientId, username: plan.senderUsername, password: plan.senderPassword, isPersistent: false };
    const devices = chosenDevices(plan);
    return this.#withLink(login, 0, async (link) => {
      const { properties } = await link.logIn();
      const window = Math.min(plan.window, properties?.receiveMaximum ?? PACKET_IDS);
      const sentAtMs = new Map<number, number>();
      const awaitOne = async (): Promise<void> => {
        const id = await link.expectPuback();
        const beganMs = sentAtMs.get(id);
        if (beganMs !== undefined) onDone(beganMs);
        sentAtMs.delete(id);
      };
      for (let sent = 0; sent < devices.length * plan.commands; sent += 1) {
        const messageId = 1 + (sent % PACKET_IDS);
        while (sentAtMs.size >= window || sentAtMs.has(messageId)) await awaitOne();
        const device = devices[sent % devices.length];
        const payload = commandPayload(plan, device, Math.floor(sent / devices.length));
        sentAtMs.set(messageId, performance.now());
        link.send({ cmd: 'publish', topic: fill(plan.commandTopic, device), payload, qos: 1, messageId, retain: false, dup: false });
      }
      while (sentAtMs.size > 0) await awaitOne();
    });
  }

  /** Connects the chosen devices, without subscribing again, and checks what they get. */
  wake(onDone: OnDone): Promise<void> {
    return this.#forEachDevice(chosenDevices(this.#plan), true, async (link, device) => {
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
    return this.#forEachDevice(null, false, async (link, device) => {
      const beganMs = performance.now();
      await link.logIn();
      if (this.#plan.stateTopic !== '') await this.#retainState(link, device, '');
      onDone(beganMs);
    });
  }

  async #retainState(link: MqttLink, device: number, payload: string): Promise<void> {
    link.send({ cmd: 'publish', topic: fill(this.#plan.stateTopic, device), payload, qos: 1, messageId: 2, retain: true, dup: false });
    await link.expectPuback();
  }

  /** Connects at most `concurrency` devices at a time. @param devices null for the whole fleet. */
  async #forEachDevice(
    devices: Uint32Array | null,
    isPersistent: boolean,
    visit: (link: MqttLink, device: number) => Promise<void>,
  ): Promise<void> {
    const { clientId, username, password, concurrency } = this.#plan;
    const count = devices?.length ?? this.#plan.devices;
    let next = 0;
    const work = async (): Promise<void> => {
      while (next < count && !this.#isStopped) {
        const device = devices?.[next] ?? next;
        next += 1;
        const login = {
          clientId: fill(clientId, device),
          username: fill(username, device),
          password: fill(password, device),
          isPersistent,
        };
        await this.#withLink(login, next, (link) => visit(link, device));
      }
    };
    await Promise.all(Array.from({ length: Math.min(concurrency, count) }, work));
  }

  async #withLink(login: Login, number: number, use: (link: MqttLink) => Promise<void>): Promise<void> {
    const link = new MqttLink(this.#plan, login, number);
    this.#links.add(link);
    try {
      await use(link);
      await link.disconnect();
    } finally {
      this.#links.delete(link);
      link.close();
    }
  }
}
