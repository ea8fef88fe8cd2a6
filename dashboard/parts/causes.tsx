import type { JSX } from 'preact';
import { isOfAll } from '../shell/operator.js';
import { linkTo } from '../shell/route.js';
import { t } from '../texts/texts.js';

/* Where an alarm or a drop leads: the pages on which its cause can be seen or removed. */

export type Cause = Exclude<keyof typeof t.causes, 'settings'>;

const PLACES: Readonly<Record<Cause, readonly [page: string, query?: Readonly<Record<string, string>>]>> = {
  dropping: ['sessions', { sort: 'drops' }],
  refused: ['clients', { sort: 'refused' }],
  busiest: ['clients', { sort: 'messagesInRate' }],
  queues: ['clients', { sort: 'queued' }],
  clients: ['clients'],
  consumers: ['consumers'],
  amqpQueues: ['queues'],
  exchanges: ['exchanges'],
  rules: ['rules'],
  audit: ['audit'],
  streams: ['streams', { sort: 'bytes' }],
  tenants: ['tenants'],
  topics: ['topics'],
  cluster: ['cluster'],
  sources: ['sources'],
  bridges: ['bridges'],
  schemas: ['schemas'],
};

/** The pages that an operator of one tenant may open too. */
const OF_ONE_TENANT = ['clients', 'consumers', 'exchanges', 'queues', 'rules', 'schemas', 'sessions', 'streams', 'topics'];

export function linkToCause(cause: Cause): string {
  const [page, query] = PLACES[cause];
  return linkTo([page], query);
}

export interface CauseLinksProps {
  readonly causes: readonly Cause[];
  /** A setting, or the common start of several. */
  readonly setting?: string | undefined;
}

/** Leaves out the pages that the operator may not open. */
export function CauseLinks({ causes, setting }: CauseLinksProps): JSX.Element {
  return (
    <span class="links">
      {causes
        .filter((cause) => isOfAll() || OF_ONE_TENANT.includes(PLACES[cause][0]))
        .map((cause) => (
          <a key={cause} href={linkToCause(cause)}>
            {t.causes[cause]}
          </a>
        ))}
      {setting !== undefined && isOfAll() && <a href={linkTo(['settings'], { match: setting })}>{t.causes.settings}</a>}
    </span>
  );
}
