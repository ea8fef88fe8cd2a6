import type { JSX } from 'preact';
import type { SessionRow } from '../../../src/admin/questions/mqtt-sessions.js';
import { count, duration } from '../../parts/numbers.js';
import { Box, Facts } from '../../parts/page.js';
import { t } from '../../texts/texts.js';

/** What waits for a client that is away or behind, and for how long it is kept. */
export function ClientSession({ session }: { readonly session: SessionRow }): JSX.Element {
  const { state, behindMs, endsAtMs } = session;
  const ends = endsAtMs === null ? t.parts.never : t.client.endsIn(duration(Math.max(0, endsAtMs - Date.now())));
  return (
    <Box title={t.client.session}>
      <Facts
        facts={[
          [t.sessions.waiting, waitingText(session)],
          [t.sessions.behind, behindMs === null ? t.client.notBehind : duration(behindMs)],
          ...(state === 'away' ? [[t.client.ends, ends] as const] : []),
        ]}
      />
    </Box>
  );
}

export function waitingText({ waiting, waitsMore }: SessionRow): string {
  return waitsMore ? t.sessions.more(count(waiting)) : count(waiting);
}
