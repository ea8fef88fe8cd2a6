import { matchesTenant } from '../../../base/tenant-patterns.js';
import type { QueueAdmin } from '../../../broker/queues/admin/ports.js';
import type { Queues } from '../../../broker/queues/ports.js';
import type { Gate } from '../../../broker/topics/gate/ports.js';
import type { Access, Vhost, Vhosts } from '../access/ports.js';
import { Refusal, resourceText } from '../message/refusal.js';
import type { ChannelReport, Client, ClientReport, Done, Model, SubscribeOptions } from '../model/ports.js';
import type { ClientTraffic } from '../model/traffic.js';
import type { QueueEntry, Routing, Topology } from '../topology/ports.js';
import type { InVhost } from './ports.js';

export interface OpenChannel {
  report(): ChannelReport;
  readonly unacknowledged: number;
  readonly subscriptions: ReadonlySet<{ readonly queue: QueueEntry; readonly options: SubscribeOptions; readonly held: number }>;
}

/** A connection that has opened its vhost. */
export interface OpenConnection {
  readonly access: Access;
  readonly report: ClientReport;
  readonly channels: ReadonlySet<OpenChannel>;
  readonly clientId: string;
  readonly state: 'running' | 'flow' | 'blocking' | 'blocked';
  readonly peerHost: string;
  readonly peerPort: number;
  readonly host: string;
  readonly port: number;
  readonly isTls: boolean;
  readonly connectedAtMs: number;
  /** Call it within a turn. */
  end(why: Refusal): void;
}

/** What the requests of operators need of a shard. They run between turns, and throw a `Refusal` to refuse. */
export interface OperatorSite {
  readonly model: Model;
  readonly topology: Topology;
  readonly queues: Queues;
  readonly traffic: ClientTraffic;
  readonly queueAdmin: QueueAdmin;
  readonly vhosts: Vhosts;
  readonly gate: Pick<Gate, 'admit' | 'charge'>;
  /** @param user empty for an operator. */
  accessOf(vhost: Vhost, user: string): Access | Refusal;
  connections(): Iterable<OpenConnection>;
  /** Finds out whether a message with this routing could have to wait for disk space. Call it within a turn. */
  findFullDisk(routing: Routing, done: (isFull: boolean) => void): void;
  nowMs(): number;
  monotonicMs(): number;
  /** Runs the work as a turn of its own. */
  inTurn(work: () => void): void;
  /** Calls back between turns. @returns what cancels the call. */
  after(delayMs: number, done: () => void): () => void;
}

/** Starts something within a turn, once the topology is ready. The promise is rejected with a refusal. */
export function inModel<Value>(site: OperatorSite, start: (done: Done<Value>) => void): Promise<Value> {
  return new Promise((resolve, reject) => {
    site.inTurn(() =>
      site.model.whenReady(() => {
        start((result) => (result instanceof Refusal ? reject(result) : resolve(result)));
        site.model.flush();
      }),
    );
  });
}

/** Lends a client of the model to the work. Closing it releases whatever the work has left unsettled. */
export async function withClient<Value>(
  site: OperatorSite,
  vhost: Vhost,
  user: string,
  work: (client: Client) => Promise<Value>,
): Promise<Value> {
  const client = await inModel<Client>(site, (done) => {
    const access = site.accessOf(vhost, user);
    done(access instanceof Refusal ? access : site.model.connect(access, { onBackPressure: () => {} }, null));
  });
  try {
    return await work(client);
  } finally {
    site.inTurn(() => {
      client.close(false);
      site.model.flush();
    });
  }
}

/** @param tenant a tenant, or the name of a vhost. */
export function vhostOf({ vhosts }: OperatorSite, tenant: string): Vhost {
  const vhost = vhosts.all().find((known) => known.tenant === tenant) ?? vhosts.find(tenant);
  if (vhost === null) throw new Refusal('NOT_FOUND', `no vhost '${tenant}'`);
  return vhost;
}

/** @param pattern matches tenants, or is the name of a vhost. */
export function vhostsOf({ vhosts }: OperatorSite, pattern: string): readonly Vhost[] {
  const matching = vhosts.all().filter(({ tenant }) => matchesTenant(pattern, tenant));
  return matching.length > 0 ? matching : vhosts.all().filter(({ name }) => name === pattern);
}

export function inVhost({ tenant, name }: Vhost): InVhost {
  return { tenant, vhost: name };
}

export function missing(kind: 'queue' | 'exchange', name: string, vhost: Vhost): Refusal {
  return new Refusal('NOT_FOUND', `no ${resourceText(kind, name, vhost.name)}`);
}
