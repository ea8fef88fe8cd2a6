import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';
import type { TestContext } from 'node:test';
import type { ConnectorReport } from '../../../src/connectors/control/ports.js';
import { askControl } from '../../../src/launcher/control-client.js';
import { ClusterNode, DEADLINE_MS } from '../../harness/cluster-node.js';
import { eventually } from '../../resilience/deadline.js';
import type { SinkRig } from '../suite/rig.js';

export const numbers = (from: number, to: number): number[] => Array.from({ length: to - from }, (_, at) => from + at);
export const sorted = (list: readonly number[]): number[] => list.toSorted((a, b) => a - b);

/** A server process with three shards. */
export class SinkNode {
  readonly node: ClusterNode;

  static async start(context: TestContext, ...settings: readonly string[]): Promise<SinkNode> {
    return new SinkNode(await ClusterNode.startAlone(context, 'sinks', 'runtime.shards=3', ...settings));
  }

  private constructor(node: ClusterNode) {
    this.node = node;
  }

  async ask<Answer>(question: string, ask: object): Promise<Answer> {
    const answer = await askControl(this.node.dataPath, { verb: 'ask', question, ask }, DEADLINE_MS);
    return (answer ?? assert.fail('the server answers')).body as Answer;
  }

  async until(name: string, isSo: (report: ConnectorReport) => boolean): Promise<ConnectorReport> {
    let report = await this.ask<ConnectorReport>('sink-show', { name });
    const look = async (): Promise<boolean> => {
      report = await this.ask('sink-show', { name });
      return isSo(report);
    };
    await eventually(String(isSo), look, DEADLINE_MS / 2).catch((error) => assert.fail(`${error.message}\n${JSON.stringify(report)}`));
    return report;
  }

  /** Publishes `{ n }` to one of several topics below the prefix, and waits for the acknowledgements. */
  async publish(prefix: string, list: readonly number[], more: object = {}, topics = 7): Promise<void> {
    const client = await this.node.connect({ protocolVersion: 4 });
    await Promise.all(list.map((n) => client.publishAsync(`${prefix}/${n % topics}`, JSON.stringify({ n, ...more }), { qos: 1 })));
    await client.endAsync();
  }

  /** Publishes messages whose timestamps are below those of all later ones. */
  async publishStep(messages: readonly (readonly [topic: string, payload: object])[]): Promise<void> {
    const client = await this.node.connect({ protocolVersion: 4 });
    await Promise.all(messages.map(([topic, payload]) => client.publishAsync(topic, JSON.stringify(payload), { qos: 1 })));
    const storedMs = Date.now();
    await client.endAsync();
    await eventually('the clock has moved', () => Date.now() > storedMs);
    // A shard reads the clock once in a turn. These questions make every shard begin a new one.
    for (let left = 2; left > 0; left -= 1) await this.ask('stream-show', { name: 'mqtt' });
  }

  /** Creates a sink for the rig's table of the same name. */
  async createFor(rig: SinkRig, name: string, options: object, input: object): Promise<void> {
    const target = rig.target(name, rig.port ?? 0);
    const url = target.url.replace('@', `:${encodeURIComponent(target.secrets.password)}@`);
    await this.ask('sink-create', { name, url, options: { ...target.options, ...options }, from: 'earliest', ...input });
  }

  async crash(): Promise<void> {
    await this.node.kill();
    await this.node.start();
  }
}

/** The receiver of an HTTP sink. */
export class Receiver {
  url = '';
  readonly requests: { readonly key: string; readonly numbers: number[]; readonly status: number }[] = [];
  statusOf: (numbers: readonly number[]) => number = () => 200;

  static async start(context: TestContext): Promise<Receiver> {
    const receiver = new Receiver();
    const server = createServer(async (request, response) => {
      const items = (await json(request).catch(() => null)) as { payload: { n: number } }[] | null;
      if (items !== null) {
        const list = items.map(({ payload }) => payload.n);
        response.statusCode = receiver.statusOf(list);
        receiver.requests.push({ key: String(request.headers['idempotency-key']), numbers: list, status: response.statusCode });
      }
      response.end();
    });
    await once(server.listen(0, '127.0.0.1'), 'listening');
    context.after(() => server.close().closeAllConnections());
    receiver.url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/`;
    return receiver;
  }

  /** What it has taken, with each idempotency key once. */
  get taken(): number[] {
    return sorted(
      [...new Map(this.requests.filter(({ status }) => status === 200).map(({ key, numbers: list }) => [key, list])).values()].flat(),
    );
  }
}
