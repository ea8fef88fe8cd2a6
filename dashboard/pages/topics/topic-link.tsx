import type { JSX } from 'preact';
import { ForeignText } from '../../parts/foreign-text.js';
import { linkTo } from '../../shell/route.js';

export function TopicLink({ tenant, topic }: { readonly tenant: string; readonly topic: string }): JSX.Element {
  return (
    <a class="id" href={linkTo(['topics', tenant, topic])}>
      <ForeignText of={topic} lengthMax={80} />
    </a>
  );
}

/** Whether a name can be opened as a topic: it is no filter with wildcards and no shared subscription. */
export function isPlainTopic(name: string): boolean {
  return name !== '' && !/[+#]|^\$share\//.test(name);
}
