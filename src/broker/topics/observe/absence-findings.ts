import type { BanVerdict } from '../../../auth/ports.js';
import { counted, timeText } from './sentences.js';
import { APART_MS, TAKEN_OVER, type TurnedAway } from './turned-away.js';

/** A ban, and who wants it so. */
export interface BanFacts extends BanVerdict {
  /** Empty: nobody said. */
  readonly by: string;
}

export interface AbsenceAsk {
  readonly ban: BanFacts | null;
  readonly turnedAway: TurnedAway | null;
  /** When the client was let in last; 0: nobody knows. */
  readonly connectedAtMs: number;
}

/** Connections that take a session from each other are two clients, and not one that came back. */
const TAKEN_OVER_OFTEN = 3;

const KINDS: Readonly<Record<BanVerdict['kind'], string>> = {
  client: 'Its client id',
  user: 'Its user',
  address: 'Its address',
  'client-pattern': 'Its client id',
  'user-pattern': 'Its user',
};

/** Why the client is not there, as far as the broker had a part in it. */
export function absenceSentences({ ban, turnedAway, connectedAtMs }: AbsenceAsk): string[] {
  const sentences = ban === null ? [] : [banSentence(ban)];
  // Who is banned was refused for that, and need not hear it twice.
  if (ban !== null || turnedAway === null || turnedAway.lastAtMs < connectedAtMs) return sentences;
  const { how, why, user, address, count, lastAtMs } = turnedAway;
  if (how === 'ended') return [...sentences, `The broker disconnected it at ${timeText(lastAtMs)}: ${why}.`];
  const often = count === 1 ? '' : `${count} times, the last `;
  const from = `${address === '' ? '' : ` from ${address}`}${user === '' ? ' without a user name' : ` as user "${user}"`}`;
  return [...sentences, `It tried to connect${from}, and was refused ${often}at ${timeText(lastAtMs)}: ${why}.`];
}

/** Several clients use one identifier. Empty: it does not look like that. */
export function rivalSentences({ turnedAway }: Pick<AbsenceAsk, 'turnedAway'>, now: number): string[] {
  if (turnedAway === null || turnedAway.why !== TAKEN_OVER || turnedAway.count < TAKEN_OVER_OFTEN) return [];
  const { count, firstAtMs, lastAtMs } = turnedAway;
  if (now - lastAtMs > APART_MS) return [];
  return [
    `Another connection has taken its session over ${counted(count, 'time')} since ${timeText(firstAtMs)}: several clients use this client id, and each needs its own.`,
  ];
}

function banSentence({ kind, value, reason, untilMs, by }: BanFacts): string {
  const until = untilMs === 0 ? 'permanently' : `until ${timeText(untilMs)}`;
  const pattern = kind.endsWith('pattern') || kind === 'address' ? ` (${value})` : '';
  const why = reason === '' ? '' : `: ${reason}`;
  return `${KINDS[kind]} is banned${pattern} ${until}${by === '' ? '' : `, by ${by}`}${why}. \`robust-ctl ban delete ${kind} ${value}\` lifts the ban.`;
}
