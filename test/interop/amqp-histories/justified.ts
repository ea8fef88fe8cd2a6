import type { Step } from './history.js';

/** A difference from RabbitMQ 4.2 that is meant to be. src/protocols/amqp/CONFORMANCE.md lists them for users. */
interface Justified {
  readonly reason: string;
  /** Applied to each line of both servers before they are compared. */
  readonly rewrite: (line: string, said: string) => string;
}

const JUSTIFIED: readonly Justified[] = [
  {
    reason: 'Quorum queues set x-acquired-count from RabbitMQ 4.3 on, which is the version that we follow.',
    rewrite: (line) => line.replace(/ x-acquired-count=\S+/, ''),
  },
];

/** What a server said in a step, without the justified differences. */
export function essence({ said, heard }: Step): string {
  const request = said.join('\n');
  return heard.map((line) => JUSTIFIED.reduce((text, { rewrite }) => rewrite(text, request), line)).join('\n');
}
