import { withUnits } from '../../../src/admin/questions/streams.js';
import { RemoteError } from '../../../src/launcher/control-client.js';
import type { ControlRequest } from '../../../src/launcher/control-wire.js';
import { Receiver } from '../../connectors/http/receiver.js';
import { pass } from '../../resilience/deadline.js';
import type { RealMachine } from '../real-machine.js';
import type { AccessRule, Operator, Sink, StreamOptions } from './operator.js';
import { BACK_OFF_MS } from './round.js';

const NOT_FOUND = 'RMQ-1023';
const STREAM_REFUSED = 'RMQ-1022';

/** Operates a real broker through its control socket. Its sinks are webhooks. */
export class RealOperator implements Operator {
  readonly #machine: RealMachine;
  readonly #targets: Receiver[] = [];

  constructor(machine: RealMachine) {
    this.#machine = machine;
  }

  async putStream(name: string, options: StreamOptions): Promise<boolean> {
    const { storage: _storage, ...changes } = options;
    let code = await this.#ask('stream-change', { name, ...withUnits(changes) }, NOT_FOUND, STREAM_REFUSED);
    if (code === NOT_FOUND) {
      await this.#ask('stream-create', { name, ...withUnits(options) }, STREAM_REFUSED);
      // A crash may have hidden that the stream was created.
      code = await this.#ask('stream-change', { name, ...withUnits(changes) }, NOT_FOUND, STREAM_REFUSED);
    }
    return code === null;
  }

  async createTenant(name: string): Promise<void> {
    await this.#ask('amqp-vhost-put', { name, anonymous: 'allow' });
  }

  async deleteTenant(name: string): Promise<void> {
    await this.#ask('mqtt-tenant-clear', { name }, NOT_FOUND);
  }

  async putRule(rule: AccessRule): Promise<void> {
    await this.#ask('mqtt-acl-rule-put', rule);
  }

  /** Scenes create their sinks before the first fault. */
  async createSink({ name, filter, take }: Sink): Promise<() => void> {
    const target = new Receiver();
    this.#targets.push(target);
    target.respond = ({ body }, response) => {
      for (const [payload] of body.toString().matchAll(/(?<="payload":")[^"]+/g)) take(Buffer.from(payload));
      response.writeHead(204).end();
    };
    await target.start();
    await this.#ask('sink-create', { name, url: `http://127.0.0.1:${target.port}/`, filters: [filter], options: { linger: '20ms' } });
    return () => {};
  }

  timesStored(): null {
    return null;
  }

  async stopTargets(): Promise<void> {
    for (const target of this.#targets) await target.stop();
  }

  #ask(question: string, ask: object, ...expected: string[]): Promise<string | null> {
    return this.#send({ verb: 'ask', question, ask }, ...expected);
  }

  /** Repeats a request that a crash has cut short. @returns the code of an expected refusal, or null after success. */
  async #send(request: ControlRequest, ...expected: string[]): Promise<string | null> {
    const machine = this.#machine;
    for (;;) {
      while (!machine.isHealthy) await pass(BACK_OFF_MS);
      const { pid } = machine.broker;
      try {
        await machine.broker.ask(request);
        return null;
      } catch (error) {
        if (error instanceof RemoteError && expected.includes(error.code)) return error.code;
        if (machine.isHealthy && machine.broker.pid === pid) throw error;
      }
    }
  }
}
