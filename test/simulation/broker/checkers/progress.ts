import { type History, NEVER } from '../history.js';
import type { Finding } from './finding.js';

/** The broker is not left stuck: some time after the last fault, every client has all its answers. */
export function checkProgress({ unfinished }: History): Finding[] {
  return unfinished.map((text) => ({ kind: `stuck: ${/^[a-z]+/.exec(text)?.[0]}`, text, fromMs: 0, toMs: NEVER }));
}
