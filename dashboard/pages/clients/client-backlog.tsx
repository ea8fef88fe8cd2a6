import type { JSX } from 'preact';
import type { ClientDetails, ConsumedQueue, GroupAssignment } from '../../../src/admin/questions/clients.js';
import { ForeignText } from '../../parts/foreign-text.js';
import { count, duration } from '../../parts/numbers.js';
import { Box, Facts } from '../../parts/page.js';
import { Table } from '../../parts/table.js';
import { linkTo } from '../../shell/route.js';
import { t } from '../../texts/texts.js';
import { QueueLink } from '../amqp/amqp-parts.js';
import { StreamLink } from '../streams/stream-link.js';
import { TopicLink } from '../topics/topic-link.js';
import { waitingText } from './client-session.js';

/** The parts of a client's backlog: the stages of a session, its queues, or the lag in each consumer group. */
export function ClientBacklog({ details }: { readonly details: ClientDetails }): JSX.Element | null {
  const { session, backlog, assignments, tenant, queues = [] } = details;
  if (queues.length > 0) return <Queues tenant={tenant} queues={queues} />;
  if (session === null) return assignments.length === 0 ? null : <Assignments tenant={tenant} assignments={assignments} />;
  const { backlogParts } = t.client;
  return (
    <Box title={t.client.backlog}>
      <Facts
        facts={[
          [backlogParts.stored, waitingText({ waiting: backlog.stored, waitsMore: backlog.isMore })],
          [backlogParts.queued, count(backlog.queued)],
          [backlogParts.inFlight, count(backlog.inFlight)],
          [t.client.backlogTotal, <strong key="total">{waitingText({ waiting: backlog.total, waitsMore: backlog.isMore })}</strong>],
          [t.client.expiry, expiryText(session)],
        ]}
      />
      {session.excess && <p class="notice warning">{session.excess.sentence}</p>}
    </Box>
  );
}

function expiryText({ expirySeconds, endsAtMs }: NonNullable<ClientDetails['session']>): string {
  if (endsAtMs !== null) return t.client.expiresIn(duration(endsAtMs - Date.now()));
  if (expirySeconds === null) return t.client.expiresNever;
  return expirySeconds === 0 ? t.client.expiresOnDisconnect : t.client.expiresAfter(duration(expirySeconds * 1000));
}

function Queues({ tenant, queues }: { readonly tenant: string; readonly queues: readonly ConsumedQueue[] }): JSX.Element {
  return (
    <Box title={t.client.queues}>
      <Table
        caption={t.client.queues}
        rows={queues}
        keyOf={({ isStream, name }) => `${isStream} ${name}`}
        columns={[
          {
            name: t.words.name,
            cell: ({ name, isStream }) =>
              isStream ? <StreamLink tenant={tenant} name={name} /> : <QueueLink tenant={tenant} name={name} />,
          },
          { name: t.client.ready, isNumber: true, cell: ({ ready }) => count(ready) },
          {
            name: t.client.unacknowledged,
            isNumber: true,
            cell: ({ unacknowledged, isStream }) => count(isStream ? null : unacknowledged),
          },
        ]}
      />
    </Box>
  );
}

function Assignments({ tenant, assignments }: { readonly tenant: string; readonly assignments: readonly GroupAssignment[] }): JSX.Element {
  return (
    <Box title={t.client.assignments}>
      <Table
        caption={t.client.assignments}
        rows={assignments}
        keyOf={({ group, stream }) => `${stream} ${group}`}
        columns={[
          { name: t.client.group, cell: ({ group }) => <GroupLink tenant={tenant} group={group} /> },
          { name: t.client.stream, cell: ({ stream }) => stream !== '' && <TopicLink tenant={tenant} topic={stream} /> },
          { name: t.client.partitions, cell: ({ partitions }) => (partitions.length === 0 ? t.client.unassigned : rangesOf(partitions)) },
          { name: t.client.lag, isNumber: true, cell: ({ lag }) => count(lag) },
        ]}
      />
    </Box>
  );
}

export function GroupLink({ tenant, group }: { readonly tenant: string; readonly group: string }): JSX.Element {
  return (
    <a href={linkTo(['consumers', tenant, group])}>
      <ForeignText of={group} lengthMax={60} />
    </a>
  );
}

/** Ascending numbers such as 0, 1, 2, 5 become "0–2, 5". */
function rangesOf(numbers: readonly number[]): string {
  const starts = numbers.filter((number, at) => numbers[at - 1] !== number - 1);
  const ends = numbers.filter((number, at) => numbers[at + 1] !== number + 1);
  return starts.map((start, at) => (start === ends[at] ? start : `${start}–${ends[at]}`)).join(', ');
}
