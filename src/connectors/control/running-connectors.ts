import type { ConnectorRun } from '../delivery/connector-run.js';
import { Lookout } from '../delivery/lookout.js';
import type { ConnectorSite } from '../delivery/ports.js';
import { SinkRun } from '../delivery/sink-run.js';
import { SourceRun } from '../delivery/source-run.js';
import type { ConnectorPlan, ConnectorReport } from './ports.js';

/** Starts and stops the connectors of one thread. */
export class RunningConnectors {
  readonly #site: ConnectorSite;
  /** By the ids of their definitions. */
  readonly #runs = new Map<string, ConnectorRun>();
  readonly #stopping = new Set<ConnectorRun>();
  /** One lookout for each tenant. */
  readonly #lookouts = new Map<string, Lookout>();
  #wanted: ReadonlyMap<string, ConnectorPlan> = new Map();

  constructor(site: ConnectorSite) {
    this.#site = site;
  }

  get reports(): ConnectorReport[] {
    return [...this.#runs.values()].map(({ report }) => report);
  }

  has(id: string): boolean {
    return this.#wanted.has(id);
  }

  /** These should run from now on. One whose plan is another object is restarted. It resolves when the others have stopped. */
  async take(plans: readonly ConnectorPlan[]): Promise<void> {
    this.#wanted = new Map(plans.map((plan) => [plan.definition.id, plan]));
    const tenants = new Set(plans.map(({ tenant }) => tenant));
    for (const tenant of this.#lookouts.keys()) if (!tenants.has(tenant)) this.#lookouts.delete(tenant);
    for (const id of this.#wanted.keys()) if (!this.#runs.has(id)) this.#start(id, null);
    const outdated = [...this.#runs].filter(([id, run]) => run.plan !== this.#wanted.get(id) && !this.#stopping.has(run));
    await Promise.all(outdated.map(([id, run]) => this.#replace(id, run)));
  }

  async #replace(id: string, run: ConnectorRun): Promise<void> {
    this.#stopping.add(run);
    await run.stop();
    this.#stopping.delete(run);
    this.#runs.delete(id);
    this.#start(id, run.report);
  }

  #start(id: string, before: ConnectorReport | null): void {
    const plan = this.#wanted.get(id);
    if (plan === undefined) return;
    const run = plan.kind === 'sink' ? new SinkRun(this.#site, plan, this.#lookoutOf(plan.tenant)) : new SourceRun(this.#site, plan);
    this.#runs.set(id, run);
    run.start(before);
  }

  #lookoutOf(tenant: string): Lookout {
    return this.#lookouts.getOrInsertComputed(tenant, () => new Lookout(this.#site, tenant));
  }
}
