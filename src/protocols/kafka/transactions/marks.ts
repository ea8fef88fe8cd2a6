import type { Identity, Rights, RightsBook } from '../../../auth/ports.js';
import { UNLIMITED } from '../../../auth/ports.js';
import type { Client } from '../client.js';
import type { Exchange, KafkaContext, Route } from '../route.js';
import type { Api, ApiDefinition } from '../wire/api.js';
import type { Draft, Fields } from '../wire/fields.js';

/* Requests that the node makes itself, in the form of Kafka's. */

/** Serves a request of this shard, here or where what it is about is. */
export type Ask = (route: Route, request: object, exchange: Exchange<Draft<Fields>>) => void;

/** The node itself, for one tenant. */
class NodeClient implements Client {
  readonly identity: Identity;
  readonly address = '';
  readonly listener = 0;
  isClosing = false;
  readonly #onFailed: () => void;

  constructor(tenant: string, onFailed: () => void) {
    this.identity = { tenant, user: '', clientId: '', address: '', isSuperuser: true, source: '', expiresAtMs: 0, rules: null };
    this.#onFailed = onFailed;
  }

  get tenantName(): string {
    return this.identity.tenant;
  }

  rightsBy(_book: RightsBook): Rights {
    return UNLIMITED;
  }

  /** A shard that was asked is no more. */
  close(): void {
    if (this.isClosing) return;
    this.isClosing = true;
    this.#onFailed();
  }
}

/** @param api of the route, whose response it gives. @param done null: nobody knows what was done. */
export function askAsNode<D extends ApiDefinition>(
  kafka: KafkaContext,
  ask: Ask,
  of: Route,
  _api: Api<D>,
  tenant: string,
  request: Draft<D['request']>,
  done: (response: Draft<D['response']> | null) => void,
): void {
  const client = new NodeClient(tenant, () => done(null));
  ask(of, request, {
    ...{ kafka, client, version: 0, clientId: '', isKept: false, answerNothing: () => {}, onHurry: () => {} },
    answer: (response) => {
      if (!client.isClosing) done(response as Draft<D['response']>); // By the table of the route.
    },
  });
}
