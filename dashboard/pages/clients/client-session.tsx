import type { SessionRow } from '../../../src/admin/questions/mqtt-sessions.js';
import { count } from '../../parts/numbers.js';
import { t } from '../../texts/texts.js';

export function waitingText({ waiting, waitsMore }: Pick<SessionRow, 'waiting' | 'waitsMore'>): string {
  return waitsMore ? t.sessions.more(count(waiting)) : count(waiting);
}
