import { encodeSubscriptionIdentifiers } from '../../../wire/frame/properties.js';
import type { IdentifiedOptions, Receiver } from '../../core/model.js';
import type { Session } from '../clients/session.js';
import type { PublishOptions } from '../messages/stored-run.js';

/** Bounds the work and the packet ids for one message. With more identifiers, a single PUBLISH carries them all (MQTT-3.3.4-4). */
const COPIES_MAX = 256;

/** How a receiver gets the messages of a topic. */
export interface Way extends PublishOptions {
  /** See `Delivery.copies`. */
  readonly copies: readonly PublishOptions[] | undefined;
}

/** Clients that take no properties have no subscription identifiers. RETAIN as published is what bridges have, too. */
export function wayOf({ subscriber, qos, retainAsPublished, identifiers, byIdentifier }: Receiver<Session>): Way {
  const hasIdentifiers = subscriber.version === 5 && identifiers.length > 0;
  return {
    qos,
    retainAsPublished: retainAsPublished ? 1 : 0,
    identifiers: hasIdentifiers ? encodeSubscriptionIdentifiers(identifiers) : null,
    copies: hasIdentifiers && byIdentifier !== null && byIdentifier.length <= COPIES_MAX ? byIdentifier.map(copyOf) : undefined,
  };
}

function copyOf({ identifier, qos, retainAsPublished }: IdentifiedOptions): PublishOptions {
  return {
    qos,
    retainAsPublished: retainAsPublished ? 1 : 0,
    identifiers: identifier === 0 ? null : encodeSubscriptionIdentifiers([identifier]),
  };
}
