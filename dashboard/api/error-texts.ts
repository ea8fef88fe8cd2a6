/* The server words its errors for robust-ctl, and those about AMQP as RabbitMQ does. These functions make them fit for a form. */

/** Leaves out the advice from the first clause on that names a command or a flag. */
export function withoutCommandLine(hint: string): string {
  const clauses = hint.split(/(?=, or |, and |; |\. )/);
  const end = clauses.findIndex((clause) => /robust-ctl|(?:^|\s)--\w/.test(clause));
  return end < 0 ? hint : clauses.slice(0, end).join('');
}

/** `<<"ttl">>` becomes `"ttl"`, `{value_negative,-1}` becomes `value negative: -1`, and `rabbit_quorum_queue` becomes `quorum`. */
export function withoutErlang(message: string): string {
  return message
    .replace(/<<(".*?")>>/gs, '$1')
    .replace(/\[(\{.*\})\](?= are not recognised)/s, (_, pairs: string) => pairs.replace(/\{(".*?"),.*?\}(,|$)/gs, '$1$2'))
    .replace(/(?<=queue type )rabbit_(\w+)_queue/, '$1')
    .replace(/(?<=invalid arg .*': )\{?(\w+)(?:,(.*)\})?(?=\)$)/s, (_, atom: string, value?: string) =>
      [atom.replaceAll('_', ' '), value].filter(Boolean).join(': '),
    );
}
