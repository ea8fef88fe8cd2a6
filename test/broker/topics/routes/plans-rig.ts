import assert from 'node:assert/strict';
import { type Identity, type Rights, UNLIMITED } from '../../../../src/auth/ports.js';
import type { Receiver, SubscriptionOptions } from '../../../../src/broker/core/model.js';
import type { FanOut, Protocol } from '../../../../src/broker/topics/clients/protocol.js';
import type { Session } from '../../../../src/broker/topics/clients/session.js';
import type { ShardContext } from '../../../../src/broker/topics/context.js';
import { ShardPlans } from '../../../../src/broker/topics/routes/plans.js';
import type { Plan } from '../../../../src/broker/topics/routes/ports.js';
import { ShardBroker } from '../../../../src/broker/topics/shard-broker.js';
import type { Tenant } from '../../../../src/broker/topics/tenants/tenants.js';
import { matches, optionsOf } from '../../naive-matcher.js';
import { BareSession } from '../sessions/bare-session.js';

const TENANT: Pick<Tenant, 'prefix' | 'dollarPrefix'> = { prefix: new Uint8Array(0), dollarPrefix: new Uint8Array(0) };

/** The plans of one real shard broker, with a protocol that counts receivers instead of sending to them. */
export class PlansRig {
  readonly broker: ShardBroker<Session>;
  readonly plans: ShardPlans;
  nowMs = 1;
  /** Receivers that were ever compiled into a fan-out. */
  compiled = 0;
  /** Receivers in fan-outs that are not released. */
  held = 0;
  readonly #run = { topic: '', count: 1 };
  /** The topic that each client may not receive. */
  readonly #denied = new Map<string, string>();
  readonly #rights = { version: 1, compile: ({ clientId }: Identity): Rights => rightsWithout(this.#denied.get(clientId)) };
  readonly #sessions = new Map<string, Session>();
  #delivered: Receiver<Session>[] = [];
  readonly #protocol: Protocol = {
    name: 'counting',
    makeSession: (key) => new BareSession(key),
    fanOut: (receivers) => this.#fanOut(receivers),
    fanOutToOne: (receiver) => this.#fanOut([receiver]),
  };

  constructor(topicsMax = 100_000) {
    this.broker = new ShardBroker<Session>({
      links: { self: 0, shardCount: 1, members: [0], send: () => {}, onMessage: () => {}, onPeerReplaced: () => {} },
      clock: { nowMs: () => this.nowMs },
      limits: { subscriptionsMax: 100_000, retained: { messagesMax: 0, bytesMax: 0, payloadBytesMax: 0, expiryMs: 0 } },
    });
    const context = {
      broker: this.broker,
      transport: { topicsMax },
      access: { rights: this.#rights },
      run: this.#run,
      counts: [],
      observers: { withholding: new Set() },
    };
    this.plans = new ShardPlans(context as unknown as ShardContext);
    Object.assign(context, { plans: this.plans });
  }

  /** Returns the client's session, which is online at first. */
  session(name: string): Session {
    const known = this.#sessions.get(name);
    if (known !== undefined) return known;
    const session = Object.assign(new BareSession(name), { protocol: this.#protocol, slot: 0, identity: { clientId: name } });
    this.#sessions.set(name, session);
    return session;
  }

  subscribe(name: string, filter: string, options: Partial<SubscriptionOptions> = {}): void {
    const session = this.session(name);
    if (this.#rights.compile({ clientId: name } as Identity).maySubscribe(filter, 0) !== 'yes') session.guard();
    this.broker.subscribe(session, [{ filter, options: optionsOf(options) }], () => {});
  }

  setOnline(name: string, isOnline: boolean): void {
    this.plans.onSessionChanged(Object.assign(this.session(name), { slot: isOnline ? 0 : -1 }));
  }

  /** Replaces the client's access rule. */
  deny(name: string, topic: string): void {
    this.#denied.set(name, topic);
    this.#rights.version += 1;
  }

  isDenied(name: string, topic: string): boolean {
    return this.session(name).slot >= 0 && this.#denied.get(name) === topic;
  }

  planOf(topic: string): Plan {
    const bytes = Buffer.from(topic);
    return this.plans.ofTopic(TENANT as Tenant, bytes, 0, bytes.length);
  }

  /** Begins a turn, and returns the receivers that get a message. */
  publish(topic: string): Receiver<Session>[] {
    this.plans.releaseDropped();
    return this.deliver(topic, this.planOf(topic).fanOuts);
  }

  deliver(topic: string, fanOuts: readonly FanOut[]): Receiver<Session>[] {
    this.#run.topic = topic;
    this.#delivered = [];
    for (const fanOut of fanOuts) fanOut.deliver();
    return this.#delivered;
  }

  #fanOut(receivers: readonly Receiver<Session>[]): FanOut {
    let isReleased = false;
    this.compiled += receivers.length;
    this.held += receivers.length;
    return {
      deliver: () => {
        assert.ok(!isReleased, 'a released fan-out is not used');
        this.#delivered.push(...receivers);
      },
      release: () => {
        assert.ok(!isReleased, 'a fan-out is released once');
        isReleased = true;
        this.held -= receivers.length;
      },
    };
  }
}

function rightsWithout(denied: string | undefined): Rights {
  if (denied === undefined) return UNLIMITED;
  return {
    ...UNLIMITED,
    isUnlimited: false,
    maySubscribe: (filter) => (matches(filter, denied) ? 'guarded' : 'yes'),
    mayReceive: (topic) => topic !== denied,
  };
}
