import type { JSX } from 'preact';
import type { ClientDetails } from '../../../src/admin/questions/clients.js';
import { ask } from '../../api/ask.js';
import { AskFirst } from '../../parts/ask-first.js';
import { Choice, Field, textOf } from '../../parts/form.js';
import { isOfAll } from '../../shell/operator.js';
import { goTo, linkTo } from '../../shell/route.js';
import { t } from '../../texts/texts.js';
import { startTrace, TraceLimits, TraceName } from '../traces/traces.js';

const HOUR_MS = 3_600_000;
/** The durations of a ban; 0 is permanent. */
const BAN_MS = { hour: HOUR_MS, day: 24 * HOUR_MS, week: 168 * HOUR_MS, forever: 0 } as const;
type BanTime = keyof typeof BAN_MS;

export interface ClientActionsProps {
  readonly details: ClientDetails;
  readonly isBanned: boolean;
  readonly onDone: () => void;
}

export function ClientActions({ details, isBanned, onDone }: ClientActionsProps): JSX.Element {
  const { tenant, clientId, protocol, client, session } = details;
  const onDisconnect = async (): Promise<string> => {
    await ask('client-disconnect', { clientId, tenant, protocol });
    onDone();
    return '';
  };
  const onBan = async (fields: FormData): Promise<string> => {
    const time = BAN_MS[textOf(fields, 'time') as BanTime];
    const ban = { tenant, untilMs: time === 0 ? 0 : Date.now() + time, reason: textOf(fields, 'reason') };
    await ask('mqtt-ban-put', { kind: 'client', value: clientId, ...ban, expected: 0 });
    onDone();
    return t.client.banned;
  };
  const onUnban = async (): Promise<string> => {
    await ask('mqtt-ban-delete', { kind: 'client', value: clientId, tenant });
    onDone();
    return '';
  };
  const onEnd = async (): Promise<string> => {
    await ask('mqtt-session-delete', { clientId, tenant });
    onDone();
    return t.client.ended;
  };
  const onTrace = async (fields: FormData): Promise<string> => {
    const name = textOf(fields, 'name');
    await startTrace(name, 'client', clientId, tenant, fields);
    goTo(linkTo(['traces', name]));
    return '';
  };
  return (
    <>
      {/* Traces record MQTT packets. */}
      {isOfAll() && client?.hasSession !== false && (
        <AskFirst action={t.traces.trace} about={t.traces.startAbout} onDo={onTrace}>
          <TraceName of={clientId} />
          <TraceLimits />
        </AskFirst>
      )}
      {client !== null && <AskFirst action={t.client.disconnect} about={t.client.disconnectAbout} onDo={onDisconnect} />}
      {session !== null && <AskFirst action={t.client.endSession} about={t.client.endSessionAbout} isDanger onDo={onEnd} />}
      {isBanned ? (
        <AskFirst action={t.client.unban} about={t.client.unbanAbout} onDo={onUnban} />
      ) : client?.isUnnamed ? null : (
        <AskFirst action={t.client.ban} about={t.client.banAbout} isDanger onDo={onBan}>
          <Choice name="time" label={t.client.banFor} options={Object.entries(t.client.banTimes)} />
          <Field name="reason" label={t.client.banReason} maxLength={1024} />
        </AskFirst>
      )}
    </>
  );
}
