import { PRODUCT_VERSION } from '../../../base/version.js';
import type { Login } from '../../../broker/admission/ports.js';
import type { ObservedQueue } from '../../../broker/core/observed.js';
import type { BrokerEngine } from '../../../broker/engine.js';
import type { Connection } from '../../../broker/topics/clients/connection.js';
import type { AmqpLogin } from '../../../protocols/amqp/access/ports.js';
import type { ShardAccess } from '../../../protocols/amqp/access/shard-access.js';
import { openClassic } from '../../../protocols/amqp/classic/connection.js';
import { ShardCrossing } from '../../../protocols/amqp/crossing/shard-crossing.js';
import { messageReaderOf } from '../../../protocols/amqp/model/message-reader.js';
import { ShardModel } from '../../../protocols/amqp/model/shard-model.js';
import { ClientTraffic } from '../../../protocols/amqp/model/traffic.js';
import type { AmqpSettings, WireParts } from '../../../protocols/amqp/ports.js';
import { openStandard } from '../../../protocols/amqp/standard/connection.js';
import type { ShardTopology } from '../../../protocols/amqp/topology/shard-topology.js';
import type { Settings } from '../../../settings/schema.js';
import type { ThreadCatalogue } from '../../core/threads/thread-catalogue.js';
import type { AccessBooks } from './access-books.js';
import { countQueueStorage, openAmqpAccess } from './amqp-access.js';
import { openAmqpTopology } from './amqp-topology.js';

/** What AMQP is built on. */
export interface AmqpGround {
  readonly broker: BrokerEngine;
  readonly catalogue: ThreadCatalogue;
  readonly books: AccessBooks;
  readonly settings: () => Settings;
}

/** The parts of AMQP on one shard, built and connected. The shard of a lane has them too, because it leads queues. */
export class AmqpParts implements WireParts {
  readonly access: ShardAccess;
  readonly topology: ShardTopology;
  readonly model: ShardModel;
  readonly traffic: ClientTraffic;
  readonly wires: WireParts['wires'] = {
    classic: openClassic,
    standard: openStandard,
  };
  readonly #ground: AmqpGround;
  readonly #crossing: ShardCrossing;
  #converted: { readonly from: Settings; readonly settings: AmqpSettings } | null = null;

  constructor(ground: AmqpGround) {
    const { context, streams, records, queues, relays } = ground.broker;
    this.#ground = ground;
    this.access = openAmqpAccess(context, ground.catalogue.reader, ground.books, ground.settings);
    const { vhosts } = this.access;
    const topology = openAmqpTopology(context, { queues, vhosts });
    this.topology = topology;
    countQueueStorage(context, queues, topology, vhosts);
    this.#crossing = new ShardCrossing({ topology, vhosts, streams, records, relays, clock: context.clock, log: context.log });
    this.traffic = new ClientTraffic(context.clock);
    vhosts.onChanged(() => this.traffic.forgetVhosts((id) => vhosts.findById(id) === null));
    this.model = new ShardModel({
      traffic: this.traffic,
      queues,
      topology,
      crossing: this.#crossing,
      peers: context.peers,
      vhosts,
      random: context.random,
      buffers: context.buffers,
      counts: context.counts,
      nowMs: () => context.nowMs,
      later: (work) => context.later(work),
      settings: () => this.settings(),
    });
    queues.routeDeadLetter = this.model.routeDeadLetter;
    queues.admin.reader = messageReaderOf(topology);
    context.observed.queues.push(() => this.#ledQueues());
  }

  settings(): AmqpSettings {
    const from = this.#ground.settings();
    if (this.#converted?.from !== from) this.#converted = { from, settings: amqpSettingsOf(from, this.#ground.catalogue) };
    return this.#converted.settings;
  }

  openLogin(_connection: Connection, login: Login): AmqpLogin {
    return this.access.login(login);
  }

  whyUnavailable(): string | null {
    return this.topology.isUnavailable ? 'the nodes that store the exchanges and queues of AMQP are down, and this node has no copy' : null;
  }

  onTick(): void {
    this.#ground.broker.queues.onTick(); // It runs here, so that AMQP flushes the resulting deliveries in the same tick.
    this.topology.onTick();
    this.#crossing.onTick();
    this.model.onTick();
  }

  *#ledQueues(): Iterable<ObservedQueue | null> {
    for (const [storage, detailsOf] of this.#ground.broker.queues.admin.led()) {
      if (!this.topology.isReady) return yield null;
      const entry = this.topology.queueByStorage(storage);
      const vhost = entry === undefined ? null : this.access.vhosts.findById(entry.vhostId);
      if (entry === undefined || vhost === null) continue; // It is being declared or deleted.
      const measure: ObservedQueue['measure'] = () => {
        const { consumers, ready, held, oldestAtMs } = detailsOf(true);
        return { consumers, backlog: ready + held, oldestAtMs: ready + held === 0 ? null : oldestAtMs };
      };
      yield { protocol: 'amqp', tenant: vhost.tenant, name: entry.name, measure };
    }
  }
}

function amqpSettingsOf({ amqp, node }: Settings, catalogue: ThreadCatalogue): AmqpSettings {
  return {
    channelMax: amqp.channel_max,
    frameMax: amqp.frame_max,
    heartbeatSeconds: Math.ceil(amqp.heartbeat / 1000),
    handshakeMs: amqp.handshake_timeout,
    messageBytesMax: amqp.message_bytes_max,
    product: amqp.product,
    version: amqp.version,
    platform: `RobustMQ ${PRODUCT_VERSION}`,
    get clusterName(): string {
      return catalogue.reader.get('cluster', {})?.id ?? node.id;
    },
    nodeName: node.id,
  };
}
