import { type Identity, identityIn, type Origin } from '../../auth/ports.js';
import { assert } from '../../base/assert.js';
import type { Connection } from '../topics/clients/connection.js';
import type { ActivityLog } from '../topics/clients/ports.js';
import type { ShardContext } from '../topics/context.js';
import type { DeferredEntry, LoginRefusal } from './ports.js';

/** The steps that a deferred entry shares with every login. */
interface LoginSteps extends Pick<DeferredEntry, 'withPassword' | 'withProof' | 'noteRefusal'> {
  isBanned(identity: Identity): boolean;
  enter(identity: Identity): LoginRefusal | null;
}

export class ConnectionEntry implements DeferredEntry {
  readonly origin: Origin;
  account: Identity | null = null;
  onChanged: () => void = ignore;
  readonly withPassword: DeferredEntry['withPassword'];
  readonly withProof: DeferredEntry['withProof'];
  readonly noteRefusal: DeferredEntry['noteRefusal'];
  readonly #context: ShardContext;
  readonly #connection: Connection;
  readonly #steps: LoginSteps;

  constructor(context: ShardContext, connection: Connection, steps: LoginSteps) {
    this.origin = context.access.originOf(connection.id);
    this.withPassword = steps.withPassword;
    this.withProof = steps.withProof;
    this.noteRefusal = steps.noteRefusal;
    this.#context = context;
    this.#connection = connection;
    this.#steps = steps;
    connection.deferred = this;
  }

  get takesAnonymous(): boolean {
    return this.#context.access.authenticator.takesAnonymous(this.origin);
  }

  get identity(): Identity | null {
    return this.#connection.identity;
  }

  enter(tenant: string | null, clientId: string): LoginRefusal | null {
    assert(this.account !== null && this.identity === null, 'a connection enters once, after its login');
    if (tenant === null) return this.#steps.enter({ ...this.account, clientId });
    if (this.origin.tenantFrom === 'certificate' && tenant !== this.account.tenant)
      return { refusal: 'the client certificate belongs to another tenant' };
    return this.#steps.enter(identityIn(tenant, this.account, clientId));
  }

  rename(clientId: string): string | null {
    assert(this.identity !== null, 'a connection has entered before it gets another id');
    if (clientId === this.identity.clientId) return null;
    const identity = { ...this.identity, clientId };
    if (this.#steps.isBanned(identity)) return 'banned';
    this.#connection.identity = identity;
    return null;
  }

  get activity(): ActivityLog | null {
    return this.#connection.activity;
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
    if (waitMs > 0 && this.#connection.phase === 'connected') this.#context.flow.throttle.holdForRate(this.#connection, waitMs);
  }
}

function ignore(): void {}
