import { connect, type Socket } from 'node:net';
import { askControl } from '../../src/launcher/control-client.js';
import type { ControlRequest } from '../../src/launcher/control-wire.js';
import { STREAM_SCHEMA } from '../../src/settings/journal-schema.js';
import { BrokerProcess } from '../harness/broker-process.js';
import type { Protocol } from '../simulation/broker/machine/broker-process.js';
import type { Endpoint, Link } from '../simulation/broker/machine/network.js';
import { ORDERS } from '../simulation/broker/machine/settings.js';
import { priorityOfDrawn, type Step } from '../simulation/broker/plan.js';
import type { Disk } from './mounts.js';

const ASK_MS_MAX = 60_000;
const REFUSAL_MS = 1;
const ACKNOWLEDGEMENT_MS_MAX = 500;
/** The first bytes of PUBACK and PUBREC. */
const ACKNOWLEDGEMENTS = [0x40, 0x50];

/** A broker's process and its disk, as the clients of the simulator see a machine. */
export class RealMachine {
  readonly broker: BrokerProcess;
  /** False from a crash until the next process is ready. */
  isHealthy = false;
  /** Changes of streams that the broker has confirmed. */
  streamChanges = 0;
  /** How far the clock of the clients is behind real time. What arrives on a socket is delayed by it, and so gets its real time. */
  clockLagMs: () => number = () => 0;
  readonly #disk: Disk | null;
  readonly #sockets = new Set<Socket>();
  /** The partitions that were last asked for, by stream. They only grow, whether a change was made or lost. */
  readonly #partitions = new Map<string, number>([
    ['mqtt', STREAM_SCHEMA.parse({ name: 'mqtt' }).partitions],
    [ORDERS.name, ORDERS.partitions],
  ]);
  #onAcknowledgement: () => void = () => {};
  #cutPower: (writerPid: number) => Promise<void> = async () => {};

  /** @param disk mounted; a crash cuts its power. Null: a crash is kill -9 alone. */
  constructor(disk: Disk | null, settings: readonly string[]) {
    this.#disk = disk;
    this.broker = new BrokerProcess({
      ...(disk === null ? {} : { dataPath: disk.dataPath }),
      settings: ['kafka.tcp.enabled=true', 'kafka.tcp.port=0', ...settings],
    });
  }

  async begin(shards: number): Promise<void> {
    await this.#start(shards);
    await this.#ask({ verb: 'ask', question: 'stream-create', ask: ORDERS });
  }

  /** Crashes, and starts again with this number of shards. @param waitsForAcknowledgement crashes when the next PUBACK or PUBREC arrives. */
  async crash(shards: number, waitsForAcknowledgement: boolean): Promise<void> {
    await new Promise<void>((resolve) => {
      if (waitsForAcknowledgement) this.#onAcknowledgement = resolve;
      setTimeout(resolve, waitsForAcknowledgement ? ACKNOWLEDGEMENT_MS_MAX : 0);
    });
    this.isHealthy = false;
    if (this.#disk === null) await this.broker.kill();
    else {
      const lines = this.broker.log.length;
      await this.#cutPower(this.broker.pid);
      await this.broker.kill();
      await this.#disk.remount();
      this.broker.log.splice(lines); // The process rightly complained of a disk that was gone.
    }
    await this.#start(shards);
  }

  dial(protocol: Protocol, endpoint: Endpoint): Link {
    const { client } = endpoint;
    if (!this.isHealthy) {
      const refusal = client.after(REFUSAL_MS, () => endpoint.onClose());
      return { send: () => {}, close: () => refusal.cancel() };
    }
    const listener = protocol === 'rocketmq' ? 'rocketmq.broker' : `${protocol}.tcp`;
    const socket = connect({ host: '127.0.0.1', port: this.broker.portOf(listener), noDelay: true });
    let isClosed = false;
    const tell = (run: () => void): void => void client.after(this.clockLagMs(), () => isClosed || run());
    this.#sockets.add(socket);
    socket.on('data', (bytes: Buffer) => {
      if (protocol === 'mqtt' && ACKNOWLEDGEMENTS.includes(bytes[0])) this.#onAcknowledgement();
      tell(() => endpoint.onBytes(bytes));
    });
    socket.on('error', () => socket.destroy());
    socket.on('close', () => {
      this.#sockets.delete(socket);
      tell(() => endpoint.onClose());
    });
    return {
      send: (bytes) => void socket.write(bytes),
      close: () => {
        isClosed = true;
        socket.end();
      },
    };
  }

  /** A crash may cut the change short, and two changes may overtake each other. The broker then refuses, which is no fault. */
  async changeStream({ stream: name, filters, addedPartitions }: Extract<Step, { kind: 'change-stream' }>): Promise<void> {
    const partitions = (this.#partitions.get(name) ?? 1) + addedPartitions;
    this.#partitions.set(name, partitions);
    const change = (): Promise<void> =>
      this.#ask({ verb: 'ask', question: 'stream-change', ask: { name, partitions, filters: filters ?? undefined } });
    const create = (): Promise<void> =>
      this.#ask({ verb: 'ask', question: 'stream-create', ask: { name, filters, partitions, priority: priorityOfDrawn(name) } });
    const [{ status }] = await Promise.allSettled([change().catch(create)]);
    if (status === 'fulfilled') this.streamChanges += 1;
  }

  async dispose(): Promise<void> {
    this.isHealthy = false;
    for (const socket of this.#sockets) socket.destroy();
    await this.broker.dispose();
    this.#disk?.dispose();
  }

  async #start(shards: number): Promise<void> {
    if (this.#disk !== null) this.#cutPower = await this.#disk.armCut();
    this.broker.set(`runtime.shards=${shards}`);
    await this.broker.start();
    this.isHealthy = true;
  }

  async #ask(request: ControlRequest): Promise<void> {
    if (!this.isHealthy || (await askControl(this.broker.dataPath, request, ASK_MS_MAX)) === null) throw new Error('no broker answers');
  }
}
