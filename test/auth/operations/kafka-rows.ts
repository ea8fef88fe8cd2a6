import type { Api, ApiDefinition } from '../../../src/protocols/kafka/wire/api.js';
import type { Draft } from '../../../src/protocols/kafka/wire/fields.js';
import type { Operation, Outcome, Right } from './operation.js';
import type { Scene } from './scene.js';

/** Authorization failed for a topic, a group, the cluster or a transactional id. */
const NOT_AUTHORIZED = [29, 30, 31, 53];
const POLICY_VIOLATION = 44;

interface RowOptions extends Pick<Operation, 'variant' | 'limitedBy'> {
  /** The highest offered version by default. */
  readonly version?: number;
  /** A listing refuses by leaving out this name. */
  readonly shows?: (scene: Scene) => string;
}

/** A row that sends one request. Errors other than those of rights and quotas count as done: the request passed both checks. */
export function row<D extends ApiDefinition>(
  api: Api<D>,
  needs: readonly Right[],
  requestOf: (scene: Scene) => Draft<D['request']> | Promise<Draft<D['request']>>,
  { version = api.definition.versions[1], shows, ...rest }: RowOptions = {},
): Operation {
  return {
    request: api.definition.name,
    needs,
    ...rest,
    async prepare(scene) {
      // A quota may pause the connection, so a row that has one does not share it.
      const [request, client] = [
        await requestOf(scene),
        await (rest.limitedBy === undefined ? scene.sharedKafka('user') : scene.kafka('user')),
      ];
      return async () => {
        const response = await client.ask(api, version, request);
        return shows === undefined || JSON.stringify(response).includes(`"${shows(scene)}"`) ? outcomeOf(response) : 'refused';
      };
    },
  };
}

export function outcomeOf(response: unknown): Outcome {
  const codes = numbersAt(response, /^(errorCode|partitionErrorCode)$/);
  if (codes.some((code) => NOT_AUTHORIZED.includes(code))) return 'refused';
  return codes.includes(POLICY_VIOLATION) || numbersAt(response, /^throttleTimeMs$/).some((ms) => ms > 0) ? 'limited' : 'done';
}

/** The values of all fields with such a name, at any depth. */
function numbersAt(value: unknown, name: RegExp): number[] {
  if (typeof value !== 'object' || value === null || value instanceof Uint8Array) return [];
  return Object.entries(value).flatMap(([key, each]) => (typeof each === 'number' && name.test(key) ? [each] : numbersAt(each, name)));
}
