/*
  An upgrade must not change the rows that a stored sink writes, or give a stored API token a new right. So each of them records its
  compatibility: the version whose behaviour it keeps. A change of that behaviour adds a version here. The values are part of the data format.
*/

export const COMPATIBILITIES = ['0.9', '0.10', '0.11'] as const;
export type Compatibility = (typeof COMPATIBILITIES)[number];

/** The compatibility of new sinks and tokens. */
export const CURRENT_COMPATIBILITY: Compatibility = '0.11';
