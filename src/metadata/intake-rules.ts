import { INVALID_PREFIX } from '../base/stream-intake.js';
import type { StreamWish } from './catalogue/resources.js';
import { intakeOf, mayDivert } from './catalogue/stream-intake.js';
import type { CatalogueReader } from './ports.js';

const BOUND_NAME_LENGTH_MAX = 249 - INVALID_PREFIX.length;

/** Why a stream cannot store origins or events, or have a schema. Null if it can. A node checks this before it proposes a change. */
export function faultOfIntake(reader: CatalogueReader, stream: StreamWish): string | null {
  const { tenant, name } = stream;
  const intake = intakeOf(stream);
  if (intake === null) return null;
  if (name === 'mqtt.retained') return 'clients do not publish to this stream; set the option on the stream that stores their topics';
  if (mayDivert(stream)) {
    if (name.length > BOUND_NAME_LENGTH_MAX) return `the name of a stream with a schema has at most ${BOUND_NAME_LENGTH_MAX} characters`;
    const invalid = reader.get('stream', { tenant, name: INVALID_PREFIX + name });
    if (invalid !== null && (invalid.storage === 'memory' || invalid.settings.isCompacted))
      return `the stream "${invalid.name}" would lose diverted messages, because it is compacted or in memory`;
  }
  return null;
}
