import { type Identity, identityIn, type Origin } from '../../auth/ports.js';
import { assert } from '../../base/assert.js';
import type { Connection } from '../clients/connection.js';
import type { ShardContext } from '../context.js';
import { pauseByMeter } from '../flow/throttle.js';
import type { DeferredEntry } from './ports.js';

/** The steps that a deferred entry shares with every login. */
interface LoginSteps extends Pick<DeferredEntry, 'withPassword' | 'noteRefusal'> {
  enter(identity: Identity): string | null;
}

export class ConnectionEntry implements DeferredEntry {
  readonly origin: Origin;
  account: Identity | null = null;
  onChanged: () => void = ignore;
  readonly withPassword: DeferredEntry['withPassword'];
  readonly noteRefusal: DeferredEntry['noteRefusal'];
  readonly #context: ShardContext;
  readonly #connection: Connection;
  readonly #enter: LoginSteps['enter'];

  constructor(context: ShardContext, connection: Connection, steps: LoginSteps) {
    this.origin = context.originOf(connection.id);
    this.withPassword = steps.withPassword;
    this.noteRefusal = steps.noteRefusal;
    this.#context = context;
    this.#connection = connection;
    this.#enter = steps.enter;
    connection.deferred = this;
  }

  get takesAnonymous(): boolean {
    return this.#context.authenticator.takesAnonymous(this.origin.listener);
  }

  get identity(): Identity | null {
    return this.#connection.identity;
  }

  enter(tenant: string, clientId: string): string | null {
    assert(this.account !== null && this.identity === null, 'a connection enters once, after its login');
    if (this.origin.tenantFrom === 'certificate' && tenant !== this.account.tenant)
      return 'the client certificate belongs to another tenant';
    return this.#enter(identityIn(tenant, this.account, clientId));
  }

  get isStorageFull(): boolean {
    return this.#connection.tenant?.isStorageFull ?? false;
  }

  meter(messages: number, bytes: number): void {
    this.#pauseFor(this.#connection.meter?.takeInput(messages, bytes, this.#context.nowMs) ?? 0);
  }

  meterOutput(messages: number, bytes: number): void {
    const { meter } = this.#connection;
    const waitMs = meter?.limitsOutput === true ? meter.takeOutput(messages, bytes, this.#context.nowMs) : 0;
    this.#pauseFor(waitMs);
    if (waitMs > 0) this.#connection.onMeterChanged();
  }

  #pauseFor(waitMs: number): void {
    if (waitMs > 0 && this.#connection.phase === 'connected') pauseByMeter(this.#context, this.#connection, waitMs);
  }
}

function ignore(): void {}
