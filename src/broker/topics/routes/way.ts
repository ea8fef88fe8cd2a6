import { encodeSubscriptionIdentifiers } from '../../../wire/frame/properties.js';
import type { Receiver } from '../../core/model.js';
import type { Session } from '../clients/session.js';

/** How a receiver gets the messages of a topic. */
export interface Way {
  /** Granted. */
  readonly qos: 0 | 1 | 2;
  readonly retainAsPublished: 0 | 1;
  /** Encoded, null if none. */
  readonly identifiers: Uint8Array | null;
}

/** Clients that take no properties have no subscription identifiers. RETAIN as published is what bridges have, too. */
export function wayOf({ subscriber, qos, retainAsPublished, identifiers }: Receiver<Session>): Way {
  return {
    qos,
    retainAsPublished: retainAsPublished ? 1 : 0,
    identifiers: subscriber.version === 4 || identifiers.length === 0 ? null : encodeSubscriptionIdentifiers(identifiers),
  };
}
