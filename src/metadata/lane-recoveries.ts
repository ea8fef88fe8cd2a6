import type { Command } from './catalogue/commands.js';
import type { ResourceKey } from './catalogue/resources.js';
import type { CatalogueReader } from './ports.js';

/*
  The latest forced recovery of each lane, in reserved settings like those of cluster-records.ts.

    formation.recovery.LANE    { cluster, generation, node }
*/

export interface LaneRecovery {
  readonly lane: number;
  /** Copies of earlier generations must not serve, vote or fill. */
  readonly generation: number;
  /** The node whose copy begins the generation. It is 0 once that is done, so that a disk that was rolled back cannot do it again. */
  readonly node: number;
}

export function recoveriesOf(reader: CatalogueReader, lanes: number): LaneRecovery[] {
  const recoveries: LaneRecovery[] = [];
  for (let lane = 0; lane < lanes; lane += 1) {
    const record = reader.get('setting', keyOf(lane));
    if (record === null) continue;
    const { cluster, generation, node }: Record<string, unknown> = JSON.parse(record.value) ?? {};
    if (cluster === reader.get('cluster', {})?.id && typeof generation === 'number' && typeof node === 'number')
      recoveries.push({ lane, generation, node });
  }
  return recoveries;
}

/** The command is refused if the record has changed since the reader's revision. */
export function putRecovery(reader: CatalogueReader, { lane, generation, node }: LaneRecovery): Command {
  const key = keyOf(lane);
  const value = JSON.stringify({ cluster: reader.get('cluster', {})?.id, generation, node });
  return { kind: 'put-setting', value: { ...key, value }, expected: reader.get('setting', key)?.revision ?? 0 };
}

function keyOf(lane: number): ResourceKey<'setting'> {
  return { scope: 0, key: `formation.recovery.${lane}` };
}
