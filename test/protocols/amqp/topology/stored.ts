import { SeededRandom } from '../../../../src/base/random.js';
import type { QueueOptions } from '../../../../src/broker/queues/ports.js';
import { decodeJson } from '../../../../src/broker/queues/queue-rows.js';
import type { ShardContext } from '../../../../src/broker/topics/context.js';
import type { VhostView } from '../../../../src/protocols/amqp/topology/ports.js';
import { REVISION_KEY, TABLE } from '../../../../src/protocols/amqp/topology/rows.js';
import { TopologyState } from '../../../../src/protocols/amqp/topology/state.js';
import { CopyView } from '../../../../src/protocols/amqp/topology/view.js';

/** What the tables of the log groups hold, read without the home and the copies. */
export class Stored {
  /** The broker's queues that belong to AMQP. */
  readonly queues: Map<string, QueueOptions> = new Map();
  readonly state: TopologyState = new TopologyState();
  /** The rows of the topology's table, with its revision. */
  rowCount = 0;

  constructor(shards: readonly ShardContext[]) {
    const rows: [number, Uint8Array][] = [];
    for (const { leadership } of shards)
      leadership.addLasting((log) => {
        for (const [key, row] of log.table('queues').entries())
          if (key.startsWith('qamqp.')) this.queues.set(key.slice(1), decodeJson(row));
        for (const [key, row] of log.table(TABLE).entries()) if (key !== REVISION_KEY) rows.push([Number(key), row]);
        this.rowCount += log.table(TABLE).size;
      }, 'on-disk');
    for (const [id, row] of rows.sort(([left], [right]) => left - right)) this.state.put(id, row);
  }

  view(vhostId: number): VhostView {
    return new CopyView(this, vhostId, { random: new SeededRandom(1) });
  }
}
