import { BrokerError } from '../../../../src/base/errors.js';
import type { Command } from '../../../../src/metadata/catalogue/commands.js';
import { NO_QUOTAS } from '../../../../src/metadata/catalogue/resources.js';
import type { StreamCatalogue } from '../../../../src/runtime/operations/operators/stream-catalogue.js';
import { EMPTY_DEFINITION } from '../../../../src/runtime/serving/connectors/plans.js';
import { STREAM_SCHEMA } from '../../../../src/settings/journal-schema.js';
import { fetchValues } from '../../../durability/deliveries/log-scenes.js';
import type { AccessRule, Operator, Sink, StreamOptions } from '../../../durability/deliveries/operator.js';
import { BACK_OFF_MS } from '../../../durability/deliveries/round.js';
import { KafkaLink } from '../clients/kafka-link.js';
import type { Stage } from '../clients/stage.js';
import type { Machine } from '../machine/machine.js';
import { Actor } from '../scheduler.js';

/** A change that has no outcome by then was lost with its process. */
const CHANGE_MS_MAX = 500;
/** The product confirms a change when every shard has it. Here it has reached them after this time. */
const SPREAD_MS = 100;

export type OperatedMachine = Pick<Machine, 'changeStreams' | 'catalogue' | 'disks' | 'isHealthy'>;

/** Changes the catalogue of a simulated broker directly, because the threads of the admin API stay outside the simulator. */
export class SimulatedOperator implements Operator {
  readonly #stage: Stage;
  readonly #machine: OperatedMachine;
  readonly #actor: Actor;
  #sinks = 0;

  constructor(stage: Stage, machine: OperatedMachine) {
    this.#stage = stage;
    this.#machine = machine;
    this.#actor = new Actor(stage.scheduler, 'operator');
  }

  async putStream(name: string, options: StreamOptions): Promise<boolean> {
    const { storage: _storage, ...changes } = options;
    const put = (streams: StreamCatalogue): Promise<unknown> =>
      streams.find(name) === undefined ? streams.create(STREAM_SCHEMA.parse({ name, ...options })) : streams.alter(name, changes);
    const outcomeOf = (streams: StreamCatalogue): Promise<boolean> =>
      put(streams).then(
        () => true,
        (error: unknown) => (error instanceof BrokerError ? false : Promise.reject(error)),
      );
    for (;;) {
      const outcome = await Promise.race([this.#machine.changeStreams(outcomeOf), this.#actor.sleep(CHANGE_MS_MAX)]);
      await this.#spread();
      if (typeof outcome === 'boolean') return outcome;
    }
  }

  createTenant(name: string): Promise<void> {
    const anonymous = { tenant: name, user: '', vhostTenant: name, isGranted: true, configure: '.*', write: '.*', read: '.*', topics: [] };
    return this.#commit(
      { kind: 'put-tenant', value: { name, quotas: NO_QUOTAS, comment: '' }, expected: null },
      { kind: 'put-permission', value: anonymous, expected: null },
    );
  }

  deleteTenant(name: string): Promise<void> {
    return this.#commit({ kind: 'clear-tenant', key: { name }, expected: null });
  }

  putRule(rule: AccessRule): Promise<void> {
    return this.#commit({ kind: 'put-acl-rule', value: { ...rule, qos: [], retain: 'any' }, expected: null });
  }

  /** The connector threads stay outside too, so a Kafka consumer reads the stream in the sink's place. */
  async createSink({ name, filter, stream, take }: Sink): Promise<() => void> {
    this.#sinks += 1;
    const id = `00000000-0000-4000-8000-${String(this.#sinks).padStart(12, '0')}`;
    const settings = JSON.stringify({ ...EMPTY_DEFINITION, id, url: 'stream:unused', filters: [filter] });
    await this.#commit({
      kind: 'put-connector',
      value: { tenant: 'default', name, type: 'sink', settings, isEnabled: true },
      expected: null,
    });
    const link = new KafkaLink(this.#stage, this.#actor);
    let isOver = false;
    const read = async (): Promise<void> => {
      for (let offset = 0; !isOver; await this.#actor.sleep(BACK_OFF_MS))
        offset = (await fetchValues(link, stream, offset, take)) ?? offset;
      link.close();
    };
    read().catch((error: unknown) => this.#actor.fail(error));
    return () => {
      isOver = true;
    };
  }

  timesStored(text: string): number {
    const counts = this.#machine.disks.map((lanes) => {
      const segments = [...lanes].flatMap(([name, { segments }]) => (name.startsWith('lane-') ? [...segments.values()] : []));
      const entries = segments.flatMap(({ groups }) => [...groups.values()].flatMap(({ bytes }) => bytes));
      return entries.reduce((sum, entry) => sum + Buffer.from(entry).toString('latin1').split(text).length - 1, 0);
    });
    return Math.max(...counts);
  }

  async #commit(...commands: Command[]): Promise<void> {
    const refused = this.#machine.catalogue.commit(commands, this.#stage.scheduler.nowMs()).find(({ isOk }) => !isOk);
    if (refused !== undefined) throw new Error(`the catalogue refuses ${commands[0].kind}: ${JSON.stringify(refused)}`);
    await this.#spread();
  }

  async #spread(): Promise<void> {
    await this.#actor.sleep(SPREAD_MS);
    while (!this.#machine.isHealthy) await this.#actor.sleep(SPREAD_MS);
  }
}
