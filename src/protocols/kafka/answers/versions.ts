import { ERROR } from '../error-codes.js';
import { API_VERSIONS } from '../messages/connection.js';
import { PRODUCE } from '../messages/records.js';
import { type Route, route } from '../route.js';
import type { ResponseOf } from '../wire/api.js';

/** As Kafka's own check of what a client says it is. */
const SOFTWARE = /^[a-zA-Z0-9](?:[a-zA-Z0-9\-.]*[a-zA-Z0-9])?$/;
const SOFTWARE_SINCE = 3;
/** Older clients fail on a supported feature whose lowest level is 0. */
const TAKES_LEVEL_ZERO = 4;
const NO_EPOCH = -1;

/** What a client can ask. `routes` is asked for when it asks: this one is among them. */
export function versionsRoute(routes: () => Iterable<Route>): Route {
  return route(API_VERSIONS, ({ clientSoftwareName, clientSoftwareVersion }, { version, answer }) => {
    const isKnown = version < SOFTWARE_SINCE || (SOFTWARE.test(clientSoftwareName) && SOFTWARE.test(clientSoftwareVersion));
    const features = featuresOf(version);
    answer(isKnown ? { ...versionsAnswer(ERROR.none, routes()), ...features } : versionsAnswer(ERROR.invalidRequest, []));
  });
}

/** Producers use version 2 of transactions (KIP-890) when it is finalized. Those that do not know it go on with version 1. */
function featuresOf(
  version: number,
): Pick<ResponseOf<typeof API_VERSIONS>, 'supportedFeatures' | 'finalizedFeatures' | 'finalizedFeaturesEpoch'> {
  const supported = [
    { name: 'transaction.version', level: 2 },
    { name: 'share.version', level: 1 },
  ];
  return {
    supportedFeatures: version < TAKES_LEVEL_ZERO ? [] : supported.map(({ name, level }) => ({ name, minVersion: 0, maxVersion: level })),
    finalizedFeatures: supported.map(({ name, level }) => ({ name, minVersionLevel: level, maxVersionLevel: level })),
    finalizedFeaturesEpoch: 2,
  };
}

export function versionsAnswer(errorCode: number, routes: Iterable<Route>): ResponseOf<typeof API_VERSIONS> {
  const apiKeys = [...routes].map(({ api }) => {
    const { key, versions } = api.definition;
    // librdkafka before 2.11 looks for Produce 0 before it compresses, and never sends it: Kafka 4 says so, too.
    return { apiKey: key, minVersion: key === PRODUCE.definition.key ? 0 : versions[0], maxVersion: versions[1] };
  });
  apiKeys.sort((a, b) => a.apiKey - b.apiKey);
  return { errorCode, apiKeys, throttleTimeMs: 0, supportedFeatures: [], finalizedFeatures: [], finalizedFeaturesEpoch: NO_EPOCH };
}
