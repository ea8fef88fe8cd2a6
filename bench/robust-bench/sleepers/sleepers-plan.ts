import { SeededRandom } from '../../../src/base/random.js';

/* The description of a fleet of sleeping devices. Every phase derives the same devices and commands from it, so phases can run apart. */

export const PHASES = ['create', 'hold', 'retain', 'send', 'wake', 'remove'] as const;
export type Phase = (typeof PHASES)[number];

/** In patterns, `{}` stands for the number of the device. */
export interface SleepersPlan {
  readonly host: string;
  readonly port: number;
  readonly version: 4 | 5;
  readonly phases: readonly Phase[];
  readonly devices: number;
  readonly clientId: string;
  readonly filters: readonly string[];
  /** An empty name or password is not sent. */
  readonly username: string;
  readonly password: string;
  readonly senderUsername: string;
  readonly senderPassword: string;
  /** The topic of each device's retained state; empty if devices have none. */
  readonly stateTopic: string;
  readonly commandTopic: string;
  /** The share of the devices that get commands and wake, from 0 to 1. */
  readonly share: number;
  /** The number of commands for each of them. */
  readonly commands: number;
  readonly seed: number;
  /** The size of states and commands in bytes. */
  readonly size: number;
  readonly concurrency: number;
  readonly window: number;
  readonly timeoutMs: number;
  readonly lingerMs: number;
  readonly sourceAddresses: readonly string[];
}

/** Room for the seed, the device and the number of a command. */
export const PAYLOAD_BYTES_MIN = 32;

export function fill(pattern: string, device: number): string {
  return pattern.replaceAll('{}', String(device));
}

/** Draws the devices that get commands, in random order. */
export function chosenDevices({ devices, share, seed }: SleepersPlan): Uint32Array {
  const random = new SeededRandom(seed);
  const numbers = new Uint32Array(devices).map((_, device) => device);
  const count = Math.max(1, Math.round(devices * share));
  for (let at = 0; at < count; at += 1) {
    const other = at + random.below(devices - at);
    [numbers[at], numbers[other]] = [numbers[other], numbers[at]];
  }
  return numbers.slice(0, count);
}

export function statePayload({ size }: SleepersPlan, device: number): string {
  return `state of ${device} `.padEnd(size, '.');
}

export function commandPayload({ seed, size }: SleepersPlan, device: number, number: number): string {
  return `${seed} ${device} ${number} `.padEnd(size, '.');
}

export interface CommandFaults {
  missing: number;
  duplicated: number;
  outOfOrder: number;
  /** Messages that are not commands of this run for this device. */
  unexpected: number;
}

/** Checks the messages of one device, and adds their faults to those of the fleet. */
export class CommandCheck {
  readonly #plan: SleepersPlan;
  readonly #device: number;
  readonly #faults: CommandFaults;
  readonly #seen = new Set<number>();
  #highest = -1;

  constructor(plan: SleepersPlan, device: number, faults: CommandFaults) {
    this.#plan = plan;
    this.#device = device;
    this.#faults = faults;
  }

  get missing(): number {
    return this.#plan.commands - this.#seen.size;
  }

  onMessage(topic: string, payload: string): void {
    const plan = this.#plan;
    const number = Number(/^\d+ \d+ (\d+) /.exec(payload)?.[1]);
    const isOwn = topic === fill(plan.commandTopic, this.#device) && payload === commandPayload(plan, this.#device, number);
    if (!isOwn || !(number < plan.commands)) this.#faults.unexpected += 1;
    else if (this.#seen.has(number)) this.#faults.duplicated += 1;
    else {
      if (number < this.#highest) this.#faults.outOfOrder += 1;
      this.#highest = Math.max(this.#highest, number);
      this.#seen.add(number);
    }
  }
}
