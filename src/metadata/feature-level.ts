import { FEATURES, type Feature, type Features, LEVEL_MAX, LEVEL_MIN, levelHas, levelOfVersion, UPGRADE_STEP } from '../base/features.js';
import type { Command, Expected } from './catalogue/commands.js';
import type { ResourceRecord } from './catalogue/resources.js';
import { LEVEL_KEY, liveNodes } from './cluster-records.js';
import type { CatalogueReader } from './ports.js';

/* The feature level as the catalogue has it. base/features.ts has the table of levels and features. */

export function levelOf(reader: CatalogueReader): number {
  const level = Number(reader.get('setting', LEVEL_KEY)?.value);
  return Number.isInteger(level) ? level : 0;
}

export function putLevel(level: number, expected: Expected): Command {
  return { kind: 'put-setting', value: { ...LEVEL_KEY, value: String(level) }, expected };
}

/** Whether no node can meet the feature's requests and rows without knowing them. */
export function hasFeature(reader: CatalogueReader, feature: Feature): boolean {
  return levelHas(levelOf(reader), feature);
}

/** The features of a copy of the catalogue, for paths that ask with every message. The level is not read again once it suffices. */
export function featuresOf(catalogue: { readonly reader: CatalogueReader }): Features {
  let level = 0;
  return {
    has: (feature) => {
      if (!levelHas(level, feature)) level = levelOf(catalogue.reader);
      return levelHas(level, feature);
    },
  };
}

/**
 * Lists the nodes whose versions keep the cluster below a level. A leaving node below LEVEL_MIN does not: its departure waits for the
 * shards, and they wait for the level. Any other leaving node may still be handing over its copies.
 */
export function nodesBelow(reader: CatalogueReader, level: number): ResourceRecord<'node'>[] {
  return liveNodes(reader).filter(({ version, state }) => {
    const known = levelOfVersion(version);
    return known < level && (known >= LEVEL_MIN || state !== 'leaving');
  });
}

/** The command that raises the level. Null if it cannot rise now. */
export function raiseOfLevel(reader: CatalogueReader): Command | null {
  const recorded = levelOf(reader);
  const level = [LEVEL_MAX, LEVEL_MIN].find((one) => one > recorded && nodesBelow(reader, one).length === 0);
  return level === undefined ? null : putLevel(level, reader.get('setting', LEVEL_KEY)?.revision ?? 0);
}

/** Why a node of this version cannot be in the cluster, in words. Null if it can. */
export function faultOfVersion(reader: CatalogueReader, version: string): string | null {
  const known = levelOfVersion(version);
  if (known < LEVEL_MIN) return `version ${version} is too old to run beside the nodes of this cluster; ${UPGRADE_STEP}`;
  const needed = levelOf(reader);
  if (known >= needed) return null;
  return `the cluster is at feature level ${needed}, and version ${version} supports only level ${known}; upgrade the node`;
}

/** Names the nodes that are too old for a change that needs this feature. If the level is not recorded yet, the versions decide. */
export function faultOfFeature(reader: CatalogueReader, feature: Feature): string | null {
  const level = FEATURES[feature];
  const old = levelOf(reader) >= level ? [] : nodesBelow(reader, level).map(({ name }) => name);
  return old.length === 0 ? null : `this change needs feature level ${level}; upgrade these nodes first: ${old.join(', ')}`;
}
