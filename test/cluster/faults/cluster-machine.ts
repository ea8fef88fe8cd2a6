import assert from 'node:assert/strict';
import { connect, type Socket } from 'node:net';
import type { Cluster } from '../../harness/cluster.js';
import type { ClusterNode } from '../../harness/cluster-node.js';
import type { Protocol } from '../../simulation/broker/machine/broker-process.js';
import type { Endpoint, Link } from '../../simulation/broker/machine/network.js';
import type { Visit } from './cluster-checks.js';

const REFUSAL_MS = 20;
/** The first bytes of PUBACK and PUBREC. */
const ACKNOWLEDGEMENTS = [0x40, 0x50];
const ACKNOWLEDGEMENT_MS_MAX = 500;

/** A cluster as the clients of the simulator see a machine. Each connection goes to a random node that runs. */
export class ClusterMachine {
  readonly isHealthy: boolean = true;
  /** In the order of their times. */
  readonly visits: Visit[] = [];
  readonly #cluster: Cluster;
  readonly #sockets = new Map<Socket, { readonly node: ClusterNode; readonly protocol: Protocol }>();
  #onAcknowledgement: () => void = () => {};

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  dial(protocol: Protocol, endpoint: Endpoint): Link {
    assert.ok(protocol === 'mqtt' || protocol === 'kafka', 'these clusters serve MQTT and Kafka');
    const { client } = endpoint;
    const nodes = this.#cluster.members.filter(({ state }) => state === 'running');
    if (nodes.length === 0) {
      const refusal = client.after(REFUSAL_MS, () => endpoint.onClose());
      return { send: () => {}, close: () => refusal.cancel() };
    }
    const node = nodes[client.random.below(nodes.length)];
    const socket = connect({ host: node.host, port: node.ports[protocol], noDelay: true });
    let isClosed = false;
    const tell = (run: () => void): void => void client.after(0, () => isClosed || run());
    client.scheduler.trace?.(`${client.name} dials ${node.name}`);
    this.visits.push({ client: client.name, node: node.name, fromMs: client.nowMs });
    this.#sockets.set(socket, { node, protocol });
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

  /** Waits a short while for the next PUBACK or PUBREC. A crash at that moment is the most likely to lose a message. */
  nextAcknowledgement(): Promise<void> {
    return new Promise((resolve) => {
      this.#onAcknowledgement = resolve;
      setTimeout(resolve, ACKNOWLEDGEMENT_MS_MAX);
    });
  }

  /**
   * The MQTT clients of a paused node give up, as their keep-alive would make them. The node still reads what they sent when it wakes up.
   * Kafka clients go on waiting, since Kafka's protocol itself does not fence a late EndTxn or OffsetCommit of an old connection.
   */
  abandon(paused: ClusterNode): void {
    for (const [socket, { node, protocol }] of this.#sockets) if (node === paused && protocol === 'mqtt') socket.destroy();
  }

  close(): void {
    for (const socket of this.#sockets.keys()) socket.destroy();
  }
}
