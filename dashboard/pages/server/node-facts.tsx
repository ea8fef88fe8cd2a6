import type { JSX } from 'preact';
import type { NodeCheck, NodePage } from '../../../src/admin/questions/node.js';
import { duration, size } from '../../parts/numbers.js';
import { Box, Facts, State } from '../../parts/page.js';
import { capitalized } from '../../parts/prose.js';
import { Usage } from '../../parts/usage.js';
import { t } from '../../texts/texts.js';

export function NodeFacts({ node }: { readonly node: NodePage }): JSX.Element {
  const { name, versions, disk, memoryBytes, startedAtMs, nowMs, transport } = node;
  const usedBytes = disk.totalBytes === null || disk.freeBytes === null ? null : disk.totalBytes - disk.freeBytes;
  return (
    <Box title={t.cluster.node(name)}>
      <Facts
        facts={[
          [t.cluster.version, `${versions.robustmq} (Node.js ${versions.node}, OpenSSL ${versions.openssl})`],
          [t.cluster.up, duration(nowMs - startedAtMs)],
          [t.overview.memory, size(memoryBytes)],
          [t.cluster.dataPath, <code key="path">{disk.path}</code>],
          [t.cluster.disk, <Usage key="disk" label={t.disk.used} used={usedBytes} limit={disk.totalBytes ?? 0} format={size} />],
          [t.cluster.transport, transport],
          [t.cluster.webSocketEngine, node.webSocketEngine ?? t.cluster.noEngine],
          [t.cluster.tlsEngine, node.tlsEngine ?? t.cluster.noEngine],
        ]}
      />
    </Box>
  );
}

/** What the node itself says about its health. */
export function Checks({ checks }: { readonly checks: readonly Pick<NodeCheck, 'name' | 'isWell' | 'sentence'>[] }): JSX.Element {
  return (
    <Box title={t.cluster.checks}>
      <Facts
        facts={checks.map(({ name, isWell, sentence }) => [
          capitalized(name),
          <State key={name} tone={isWell ? 'good' : 'bad'}>
            {capitalized(sentence)}
          </State>,
        ])}
      />
    </Box>
  );
}
