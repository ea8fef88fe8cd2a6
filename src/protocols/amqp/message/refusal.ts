/** The reply codes of AMQP 0-9-1. AMQP 1.0 and the management API translate them. */
export const REPLY = {
  CONTENT_TOO_LARGE: 311,
  NO_ROUTE: 312,
  CONNECTION_FORCED: 320,
  ACCESS_REFUSED: 403,
  NOT_FOUND: 404,
  RESOURCE_LOCKED: 405,
  PRECONDITION_FAILED: 406,
  FRAME_ERROR: 501,
  SYNTAX_ERROR: 502,
  COMMAND_INVALID: 503,
  CHANNEL_ERROR: 504,
  UNEXPECTED_FRAME: 505,
  RESOURCE_ERROR: 506,
  NOT_ALLOWED: 530,
  NOT_IMPLEMENTED: 540,
  INTERNAL_ERROR: 541,
} as const;

export type ReplyName = keyof typeof REPLY;

/** Why a request was not carried out. Clients match the texts, so they are RabbitMQ's, without the name of the code in front. */
export class Refusal {
  readonly reply: ReplyName;
  readonly text: string;

  constructor(reply: ReplyName, text: string) {
    this.reply = reply;
    this.text = text;
  }
}

/** Names a queue or an exchange as RabbitMQ's errors do. */
export function resourceText(kind: 'queue' | 'exchange', name: string, vhost: string): string {
  return `${kind} '${name}' in vhost '${vhost}'`;
}
