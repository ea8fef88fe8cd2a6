import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import * as z from 'zod';
import { BrokerError, systemCodeOf } from '../../../base/errors.js';
import { type Finding, isDamage, type LaneVerdict, type UncompactedName } from '../../../journal/verify/findings.js';
import { repairLane } from '../../../journal/verify/repair-lane.js';
import { verifyLane } from '../../../journal/verify/verify-lane.js';
import type { CatalogueReader } from '../../../metadata/ports.js';
import { readStoredCatalogue } from '../../../metadata/store/stored-catalogue.js';
import { readJsonFile } from './json-file.js';

/** What was found in one lane's directory; plain data. */
export interface LaneCheck {
  readonly lane: string;
  readonly segments: number;
  readonly sealed: number;
  readonly entries: number;
  readonly bytes: number;
  readonly findings: readonly (Finding & { readonly isDamage: boolean })[];
  /** Files that were set aside, and their new names. */
  readonly renamed: readonly (readonly [from: string, to: string])[];
}

const LANE = /^lane-(\d+)$/;
const SHAPE: z.ZodType<{ readonly groupLanes: number; readonly member?: unknown }, unknown> = z.object({
  groupLanes: z.int().max(2 ** 14),
  member: z.unknown().optional(),
});

/** The lanes that a data directory has or should have, in order. @throws BrokerError RMQ-1018. */
export function lanesOnDisk(dataPath: string): string[] {
  const path = join(dataPath, 'journal');
  try {
    const names = readdirSync(path).filter((name) => LANE.test(name));
    const shape = names.length === 0 ? null : readJsonFile(join(path, 'shape.json'), SHAPE);
    const expected = shape === null || shape.member !== undefined ? 0 : shape.groupLanes; // A member has copies of some lanes only.
    for (let lane = 0; lane < expected; lane += 1) if (!names.includes(`lane-${lane}`)) names.push(`lane-${lane}`);
    return names.sort((a, b) => Number(LANE.exec(a)?.[1]) - Number(LANE.exec(b)?.[1]));
  } catch (error) {
    if (error instanceof BrokerError) throw error;
    throw new BrokerError('RMQ-1018', `at ${path}: ${systemCodeOf(error)}`, {
      cause: error,
      cure: 'Pass the data_path of the broker with --data-path',
    });
  }
}

/** Reads all of a lane, and if `repairs` sets aside what is damaged. The caller has the lock of the directory. @throws BrokerError RMQ-1018. */
export async function checkLane(dataPath: string, lane: string, repairs: boolean): Promise<LaneCheck> {
  const directory = join(dataPath, 'journal', lane);
  const findings: (Finding & { isDamage: boolean })[] = [];
  const report = (finding: Finding): void => {
    findings.push({ ...finding, isDamage: isDamage(finding) });
  };
  if (!existsSync(directory)) {
    report({ kind: 'lost', file: '', segment: 0, what: 'the directory of the lane is missing' });
    return { lane, segments: 0, sealed: 0, entries: 0, bytes: 0, findings, renamed: [] };
  }
  try {
    const shape = readJsonFile(join(dataPath, 'journal', 'shape.json'), SHAPE);
    const place = shape && { lane: Number(LANE.exec(lane)?.[1]), laneCount: shape.groupLanes };
    if (!repairs) return checkOf(lane, await verifyLane(directory, report, uncompactedNames(dataPath), place), findings, []);
    const { verdict, renamed } = await repairLane(directory, report, undefined, place);
    return checkOf(lane, verdict, findings, [...renamed]);
  } catch (error) {
    if (systemCodeOf(error) === '') throw error;
    throw new BrokerError('RMQ-1018', `at ${directory}: ${systemCodeOf(error)}`, { cause: error });
  }
}

/** The catalogue is read when it is first needed, which is only if a partition has a hole. */
function uncompactedNames(dataPath: string): UncompactedName {
  let catalogue: CatalogueReader | null | undefined;
  return (id) => {
    if (catalogue === undefined) catalogue = catalogueOf(dataPath);
    const stream = catalogue?.streamOfId(id) ?? null;
    return stream === null || stream.settings.isCompacted ? null : stream.name;
  };
}

function catalogueOf(dataPath: string): CatalogueReader | null {
  try {
    return readStoredCatalogue(join(dataPath, 'metadata'));
  } catch {
    return null; // The journal can be checked without it. A start reports what is wrong with the metadata.
  }
}

function checkOf(
  lane: string,
  { segments, sealed, entries, bytes }: LaneVerdict,
  findings: LaneCheck['findings'],
  renamed: LaneCheck['renamed'],
): LaneCheck {
  return { lane, segments, sealed, entries, bytes, findings, renamed };
}
