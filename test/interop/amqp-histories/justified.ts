import type { Step } from './history.js';
import type { Plan } from './plan.js';

/** A difference from RabbitMQ 4.2 that is meant to be. docs/conformance.md lists them for users. */
interface Justified {
  readonly reason: string;
  /** Applied to each line of both servers before they are compared. */
  readonly rewrite: (line: string, quorumQueues: readonly string[]) => string;
}

const JUSTIFIED: readonly Justified[] = [
  {
    reason: 'Quorum queues set x-acquired-count from RabbitMQ 4.3 on, which is the version that we follow.',
    rewrite: (line) => line.replace(/ x-acquired-count=\S+/, ''),
  },
  {
    reason: "RabbitMQ's quorum queues count a basic.get and a cancelled consumer as consumers for as long as they hold a message.",
    rewrite: (line, quorum) =>
      line
        .replace(/(\w): (\d+ ready), \d+ consumers/g, (all, name, ready) => (quorum.includes(name) ? `${name}: ${ready}` : all))
        .replace(/(queue\.declare-ok "(\w)" \d+) \d+/, (all, start, name) => (quorum.includes(name) ? start : all)),
  },
  {
    reason:
      "RabbitMQ's quorum queues pass a message's count of deliveries on to its dead letter, whose first delivery then looks repeated.",
    rewrite: (line, quorum) =>
      quorum.some((name) => line.includes(` queue=S:${name} `))
        ? line.replace(/ x-delivery-count=\S+/, '').replace(/(basic\.(?:get-ok|deliver \S+) \d+) 1/, '$1 0')
        : line,
  },
  {
    reason: 'RabbitMQ changes the order of the routing keys in x-death when BCC repeats one of them.',
    rewrite: (line) => line.replace(/(?<=routing-keys=\[)[^\]]*/g, (keys) => keys.split(',').sort().join()),
  },
  {
    reason: 'RabbitMQ stores the messages of a stream as AMQP 1.0, and adds delivery mode 1 to one that had none.',
    rewrite: (line) => (line.includes('x-stream-offset=') ? line.replace(' deliveryMode=1', '') : line),
  },
  {
    reason: "Two texts show Erlang's internals: a type in its notation, and `invalid` for an unknown exchange type that is a known atom.",
    rewrite: (line) => line.replace('<<\\"quorum\\">>', 'quorum').replace('invalid exchange type', 'unknown exchange type'),
  },
];

/** These answers may come before or after the deliveries and cancellations that their requests cause. */
const UNORDERED = /^\w+: (tx\.commit|queue\.delete|basic\.recover)-ok/;

/** What a server said in a step, without the justified differences. */
export function essence({ heard }: Step, plan: Plan): string {
  const quorum = plan.queues.filter(({ type }) => type === 'quorum').map(({ name }) => name);
  const lines = [...heard.filter((line) => UNORDERED.test(line)), ...heard.filter((line) => !UNORDERED.test(line))];
  return lines.map((line) => JUSTIFIED.reduce((text, { rewrite }) => rewrite(text, quorum), line)).join('\n');
}
