import { makeVerified } from '../../auth/passwords/verified-memory.js';
import { BrokerError } from '../../base/errors.js';
import type { AuthSourceSettings } from '../../settings/auth-source-schema.js';
import type { Settings } from '../../settings/schema.js';
import { errorOf } from '../core/threads/fault.js';
import { ThreadCells } from '../core/threads/thread-cells.js';
import { spawnAuth } from '../serving/auth/spawn.js';

/**
 * Opens a source as a start does, in an authentication thread, whose bundle has the drivers. A source connects with its first login, so
 * nothing is contacted. Returns null if it could be opened.
 */
export function refusalOfAuthSource(settings: Settings, source: AuthSourceSettings): Promise<BrokerError | null> {
  const withChain = (...chain: string[]): Settings => ({ ...settings, auth: { ...settings.auth, chain, listeners: [] } });
  return new Promise((resolve) => {
    let outcome: BrokerError | null = new BrokerError('RMQ-1037', `(the source "${source.name}" could not be checked)`);
    const thread = spawnAuth(
      { settings: withChain(), cells: ThreadCells.create(1).memory, verified: makeVerified() },
      {
        onNotice: (notice) => {
          if (notice.kind !== 'settings') return;
          outcome = notice.fault === null ? null : errorOf(notice.fault);
          thread.post({ kind: 'stop' });
        },
        onExit: () => resolve(outcome),
      },
    );
    thread.post({ kind: 'settings', settings: withChain(source.name) });
  });
}
