import { randomUUID } from 'node:crypto';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { KubeConfig } from '@kubernetes/client-node';
import { Chart } from './chart.js';
import { Kubernetes } from './kubernetes.js';
import { Lease } from './lease.js';
import { log, messageOf } from './log.js';
import { operate } from './operator.js';

const LEASE_SECONDS = 30;
const CHART = fileURLToPath(new URL('../../../helm/robustmq', import.meta.url));
const USAGE = `Usage: robustmq-operator --namespace NAME [options]

  --namespace NAME    the namespace of the operator's Lease
  --watch NAME        a namespace to manage, or * for all; can be repeated (default: that of the Lease)
  --identity NAME     unique among the running instances (default: random)
  --interval SECONDS  the time between two looks at each resource (default: 5)
  --kubeconfig FILE   credentials (default: the service account of the pod)
`;

async function main(): Promise<void> {
  const { values } = parseArgs({
    options: {
      namespace: { type: 'string' },
      watch: { type: 'string', multiple: true },
      identity: { type: 'string', default: randomUUID() },
      interval: { type: 'string', default: '5' },
      kubeconfig: { type: 'string' },
      help: { type: 'boolean' },
    },
  });
  if (values.help) return void process.stdout.write(USAGE);
  const { namespace, identity, kubeconfig } = values;
  const intervalMs = Number(values.interval) * 1000;
  if (!namespace) throw new Error('--namespace is required; see --help');
  if (!(intervalMs >= 100 && intervalMs <= 3_600_000)) throw new Error('--interval must be a number of seconds from 0.1 to 3600');
  const config = new KubeConfig();
  if (kubeconfig !== undefined) config.loadFromFile(kubeconfig);
  else if (process.env.KUBERNETES_SERVICE_HOST) config.loadFromCluster();
  else throw new Error('outside a pod, --kubeconfig is required');

  // The lease has connections of its own, so that a backlog of other requests cannot delay its renewal.
  const lease = new Lease(new Kubernetes(config), namespace, identity, LEASE_SECONDS);
  log('info', 'lease.waiting', 'waiting for the lease', { identity });
  await lease.acquire();
  const watched = new Set(values.watch ?? [namespace]);
  log('info', 'lease.acquired', 'this instance is the leader', { namespaces: [...watched] });
  const kubernetes = new Kubernetes(config, () => lease.isHeld);
  const chart = new Chart(CHART);
  for (const name of watched.has('*') ? [''] : watched) void operate(kubernetes, chart, name, intervalMs);
  await lease.keep();
  throw new Error('the lease was lost');
}

// No step needs cleaning up. Process 1 would ignore these signals without a listener.
for (const signal of ['SIGTERM', 'SIGINT']) process.on(signal, () => process.exit(0));
main().catch((error) => {
  log('error', 'operator.ended', messageOf(error));
  process.exit(1);
});
