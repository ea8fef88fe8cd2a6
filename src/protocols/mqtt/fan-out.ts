import { assert } from '../../base/assert.js';
import { compactList } from '../../base/compact-list.js';
import type { Receiver } from '../../broker/core/model.js';
import type { FanOut } from '../../broker/topics/clients/protocol.js';
import type { Session } from '../../broker/topics/clients/session.js';
import type { ListId } from '../../transport/ports.js';
import type { MqttContext } from './context.js';
import { deliverBatchToAll, deliverToAll, deliverToOne } from './deliver.js';
import { type Group, groupOfOne, LIST_FROM } from './group.js';
import { MqttSession } from './session.js';

/** Alone in its group. `own` has its own publishes, if it gets them otherwise than those of others. */
export interface SpecialReceiver {
  readonly group: Group;
  readonly own: Group | null;
}

/*
  What a publish does for MQTT clients, compiled:

    QoS 0 publish       --> all            every receiver, QoS 0, by list
    QoS 1 or 2 publish  --> zero           those granted QoS 0, by list
                        --> acknowledged   the others, one by one: each has its own packet ids
    either              --> special        receivers who get a copy for each subscription identifier, or who get their own publishes
                                           otherwise than those of others
*/
export class MqttFanOut implements FanOut {
  readonly all: readonly Group[];
  readonly zero: readonly Group[];
  readonly acknowledged: readonly Group[];
  readonly special: readonly SpecialReceiver[];
  readonly #context: MqttContext;
  readonly #lists: ListId[] = [];

  constructor(context: MqttContext, receivers: readonly Receiver<MqttSession>[]) {
    this.#context = context;
    const all = new Map<string, Group>();
    const zero = new Map<string, Group>();
    const acknowledged = new Map<string, Group>();
    const special: SpecialReceiver[] = [];
    for (const receiver of receivers) {
      const session = receiver.subscriber;
      if (receiver.own !== null || receiver.byIdentifier !== null || session.hasDowngraded) {
        special.push({ group: groupOfOne(receiver), own: receiver.own === null ? null : groupOfOne(receiver.own) });
        continue;
      }
      if (session.slot >= 0) {
        join(all, receiver, 0);
        if (receiver.qos === 0) join(zero, receiver, 0);
      }
      if (receiver.qos > 0) join(acknowledged, receiver, receiver.qos);
    }
    this.all = compactList([...all.values()]);
    for (const group of this.all) this.#addList(group);
    // Without acknowledged receivers both QoS go the same way.
    this.zero = acknowledged.size === 0 ? this.all : compactList([...zero.values()]);
    if (this.zero !== this.all) for (const group of this.zero) this.#addList(group);
    this.acknowledged = compactList([...acknowledged.values()]);
    this.special = compactList(special);
  }

  deliver(): void {
    deliverToAll(this.#context, this);
  }

  deliverBatch(): void {
    deliverBatchToAll(this.#context, this, this.#context.shard.deliveries);
  }

  release(): void {
    for (const list of this.#lists.splice(0)) this.#context.freeList(list);
  }

  #addList(group: Group): void {
    if (group.sessions.length < LIST_FROM || group.sessions[0].isMetered) return;
    const connections = Int32Array.from(group.sessions, (session) => session.slot);
    group.list = this.#context.takeList();
    this.#context.commands.listSet(group.list, connections, connections.length);
    this.#lists.push(group.list);
  }
}

/** One receiver, such as a member of a shared subscription. */
class MqttReceiver implements FanOut {
  readonly #context: MqttContext;
  readonly #group: Group;

  constructor(context: MqttContext, group: Group) {
    this.#context = context;
    this.#group = group;
  }

  deliver(): void {
    deliverToOne(this.#context, this.#group);
  }

  release(): void {}
}

/** Receivers whose sessions are of MQTT: the broker asks for no others. */
export function fanOutOf(context: MqttContext, receivers: readonly Receiver<Session>[]): MqttFanOut {
  return new MqttFanOut(context, receivers.filter(isOfMqtt));
}

export function fanOutToOne(context: MqttContext, receiver: Receiver<Session>): FanOut {
  assert(isOfMqtt(receiver), 'each protocol sends to its own clients');
  return new MqttReceiver(context, groupOfOne(receiver));
}

function isOfMqtt(receiver: Receiver<Session>): receiver is Receiver<MqttSession> {
  return receiver.subscriber instanceof MqttSession;
}

function join(groups: Map<string, Group>, receiver: Receiver<MqttSession>, qos: 0 | 1 | 2): void {
  const { subscriber, retainAsPublished, noLocal, identifiers } = receiver;
  const { version, isMetered, packetBytesMax } = subscriber;
  const key = `${version} ${isMetered} ${qos} ${retainAsPublished} ${noLocal} ${version === 4 ? '' : identifiers.join(',')}`;
  const group = groups.get(key);
  if (group === undefined) groups.set(key, groupOfOne(receiver, qos));
  else {
    group.sessions.push(subscriber);
    group.packetBytesMax = Math.min(group.packetBytesMax, packetBytesMax);
  }
}
