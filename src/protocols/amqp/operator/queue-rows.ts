import { matchesGlob } from '../../../base/glob.js';
import type { QueueDetails } from '../../../broker/queues/admin/ports.js';
import type { Vhost } from '../access/ports.js';
import { Refusal } from '../message/refusal.js';
import type { QueueFacts } from '../model/ports.js';
import type { QueueEntry } from '../topology/ports.js';
import { jsonOfTable } from './json-fields.js';
import { firstPage, keyOf, scan } from './pages.js';
import type { KeyedRows, ListAsk, Named, QueueRow, QueueTraffic } from './ports.js';
import { inModel, inVhost, missing, type OperatorSite, vhostOf, vhostsOf, withClient } from './site.js';

/** A queue whose leader has not answered by then is listed without figures. Main waits 5 s for the whole list. */
const FIGURES_MS_MAX = 3000;

type Figures = Pick<QueueRow, 'ready' | 'readyBytes' | 'unacknowledged' | 'consumers' | 'totals' | 'rates'> & Partial<QueueRow>;
type QueuesAsk = ListAsk & { readonly match: string; readonly hasCounts: boolean; readonly skipsExclusive?: boolean };
type Found = readonly [vhost: Vhost, queue: QueueEntry];

const NO_FIGURES: Figures = { ready: null, readyBytes: null, unacknowledged: null, consumers: null, totals: null, rates: null };

/** Lists queues with their figures. */
class QueueRows {
  readonly #site: OperatorSite;

  constructor(site: OperatorSite) {
    this.#site = site;
  }

  async list(ask: QueuesAsk): Promise<KeyedRows<QueueRow>> {
    const site = this.#site;
    const keyFor = ([vhost, { name, isExclusive }]: Found): string | null => {
      if (isExclusive && ask.skipsExclusive === true) return null;
      return ask.match === '' || matchesGlob(ask.match, name) ? keyOf(vhost.name, name) : null;
    };
    const { rows, isCut } = await firstPage(site, ask, this.#all(ask.tenant), keyFor, (found) => found);
    const figures = await this.#figuresOf(ask.hasCounts ? rows.map(([, found]) => found) : []);
    return { rows: rows.flatMap(([key, found], at) => (figures[at] === null ? [] : [[key, rowOf(found, figures[at])] as const])), isCut };
  }

  async count(): Promise<{ readonly queues: number; readonly exclusive: number }> {
    const counts = { queues: 0, exclusive: 0 };
    await scan(this.#site, this.#all(''), ([, { isExclusive }]) => {
      counts.queues += 1;
      if (isExclusive) counts.exclusive += 1;
    });
    return counts;
  }

  async show({ tenant, name }: Named): Promise<QueueRow> {
    const vhost = vhostOf(this.#site, tenant);
    // The model also finds streams that were not declared over AMQP.
    const queue = await withClient(this.#site, vhost, '', (client) =>
      inModel<QueueEntry>(this.#site, (done) => done(client.findQueue(name) ?? missing('queue', name, vhost))),
    );
    const [figures] = await this.#figuresOf([[vhost, queue]]);
    if (figures === null) throw missing('queue', name, vhost);
    return rowOf([vhost, queue], figures);
  }

  *#all(tenant: string): Iterable<Found> {
    const site = this.#site;
    for (const vhost of vhostsOf(site, tenant)) for (const queue of site.topology.view(vhost.id).queues()) yield [vhost, queue];
  }

  /** An element is null if its queue has been deleted, and undefined if no answer came. */
  #figuresOf(queues: readonly Found[]): Promise<readonly (Figures | null | undefined)[]> {
    if (queues.length === 0) return Promise.resolve([]);
    const site = this.#site;
    return new Promise((resolve, reject) => {
      const all = new Array<Figures | null | undefined>(queues.length);
      let open = queues.length;
      const cancel = site.after(FIGURES_MS_MAX, () => resolve([...all]));
      const note = (at: number, figures: Figures | null | undefined): void => {
        all[at] = figures;
        open -= 1;
        if (open > 0) return;
        cancel();
        resolve(all);
      };
      site.inTurn(() => {
        for (const [at, [, { type, storage }]] of queues.entries()) {
          if (type === 'stream') continue;
          site.queueAdmin.inspect(storage, (details) => {
            if (typeof details === 'string') note(at, details === 'no-queue' ? null : undefined);
            else note(at, figuresOfDetails(details));
          });
        }
      });
      for (const [at, found] of queues.entries())
        if (found[1].type === 'stream') this.#ofStream(found).then((figures) => note(at, figures), reject);
    });
  }

  async #ofStream([vhost, { name }]: Found): Promise<Figures> {
    try {
      const { ready, consumers } = await withClient(this.#site, vhost, '', (client) =>
        inModel<QueueFacts>(this.#site, (done) => client.inspectQueue(name, done)),
      );
      return { ...NO_FIGURES, ready, consumers, unacknowledged: 0 };
    } catch (error) {
      if (error instanceof Refusal) return NO_FIGURES;
      throw error;
    }
  }
}

function figuresOfDetails(details: QueueDetails): Figures {
  return {
    ready: details.ready,
    readyBytes: details.readyBytes,
    unacknowledged: details.held,
    unacknowledgedBytes: details.heldBytes,
    waitingDeadLetters: details.waitingLetters,
    totalBytes: details.bytes,
    consumers: details.consumers,
    consumerUtilisation: details.utilisation,
    headTimestamp: details.headTimestamp,
    totals: trafficOf(details),
    rates: trafficOf(details.rates),
  };
}

function trafficOf({ published, delivered, redelivered, accepted }: QueueDetails['rates']): QueueTraffic {
  return { published, delivered, redelivered, acknowledged: accepted };
}

function rowOf([vhost, queue]: Found, figures: Figures = NO_FIGURES): QueueRow {
  const { name, type, isDurable, isExclusive, isAutoDelete, policy, operatorPolicy } = queue;
  const table = jsonOfTable(queue.arguments);
  return {
    ...inVhost(vhost),
    name,
    type,
    isDurable,
    isExclusive,
    isAutoDelete,
    arguments: table,
    policy,
    operatorPolicy,
    effectivePolicy: queue.effectivePolicy ?? {},
    ...figures,
  };
}

export const QUEUE_QUERIES = [
  { name: 'queues', on: 'all', isRepeatable: true, run: (site: OperatorSite, ask: QueuesAsk) => new QueueRows(site).list(ask) },
  { name: 'queue', on: 'all', isRepeatable: true, run: (site: OperatorSite, ask: Named) => new QueueRows(site).show(ask) },
  { name: 'count-queues', on: 'all', isRepeatable: true, run: (site: OperatorSite, _ask: null) => new QueueRows(site).count() },
] as const;
