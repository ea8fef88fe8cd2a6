import type { JSX } from 'preact';
import type { RemoteStatus, StreamScope } from '../../../src/admin/questions/remote-storage.js';
import { useAnswer } from '../../api/use-answer.js';
import { ForeignText } from '../../parts/foreign-text.js';
import { count, duration, share, size } from '../../parts/numbers.js';
import { Silent } from '../../parts/page.js';
import { type Stat, Stats } from '../../parts/stats.js';
import { isOfAll } from '../../shell/operator.js';
import { t } from '../../texts/texts.js';

const AGAIN_MS = 5000;
const words = t.remoteStorage;

/** Whether forms should offer a tier. An operator of one tenant may not see the store, and is always offered one. */
export function useOffersTier(): boolean {
  const { value } = useAnswer(isOfAll() ? 'storage-status' : null, {});
  return !isOfAll() || (value !== null && value.nodes.length > 0);
}

/** The remote store as a whole, or the part of one stream. It shows nothing without a store, or for a stream that does not use it. */
export function RemoteStorage({ of: scope }: { readonly of?: StreamScope }): JSX.Element | null {
  const { value } = useAnswer(isOfAll() ? 'storage-status' : null, { ...scope }, { everyMs: AGAIN_MS });
  if (value === null || value.nodes.length === 0 || (scope !== undefined && value.streamCount === 0)) return null;
  const sizes: Stat[] = [
    { label: words.local, value: size(value.localBytes), about: scope === undefined && words.localAbout },
    { label: words.remote, value: size(value.remoteBytes), about: scope === undefined && words.objects(count(value.objects)) },
    { label: words.lag, value: size(value.lagBytes), about: value.lagBytes > 0 && words.oldest(duration(value.lagMs)) },
  ];
  return (
    <section class="list" aria-label={words.title}>
      <h2>{words.title}</h2>
      <Silent of={value} />
      {faultsOf(value).map((fault) => (
        <p key={fault} class="notice warning">
          <ForeignText of={fault} />
        </p>
      ))}
      <Stats stats={scope === undefined ? [...sizes, ...trafficOf(value)] : sizes} />
    </section>
  );
}

function trafficOf({ nodes }: RemoteStatus): Stat[] {
  const sum = (values: readonly number[]): number => values.reduce((total, value) => total + value, 0);
  const hits = sum(nodes.map(({ cacheHits }) => cacheHits));
  const loads = hits + sum(nodes.map(({ cacheMisses }) => cacheMisses));
  return [
    {
      label: words.requests,
      value: count(sum(nodes.flatMap(({ requests }) => Object.values(requests)))),
      about: words.failed(count(sum(nodes.map(({ failures }) => failures)))),
    },
    {
      label: words.hitRate,
      value: share(loads === 0 ? null : hits / loads),
      about: words.cached(size(sum(nodes.map(({ cacheBytes }) => cacheBytes)))),
    },
  ];
}

function faultsOf({ nodes, uploadFaults }: RemoteStatus): string[] {
  const ofNodes = nodes.flatMap(({ node = '', url, fault, badObjects }) => [
    ...(url === '' ? [words.notConfigured(node)] : []),
    ...(fault === null ? [] : [fault]),
    ...badObjects.map((object) => words.badObject(object.name, object.fault)),
  ]);
  return [...new Set([...ofNodes, ...uploadFaults])];
}
