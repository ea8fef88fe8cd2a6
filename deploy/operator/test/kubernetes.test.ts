import { after, before, test } from 'node:test';
import { buildImages } from './rig/container-spec.js';
import { kubectl, startControlPlane, stopControlPlane } from './rig/control-plane.js';
import { Kubelet } from './rig/kubelet.js';
import { OPERATOR } from './rig/processes.js';
import { chartLifeCycle } from './scenarios/chart-life-cycle.js';
import { chartOptions } from './scenarios/chart-options.js';
import { leaderElection } from './scenarios/leader-election.js';
import { operatorLifeCycle } from './scenarios/operator-life-cycle.js';
import { validation } from './scenarios/validation.js';

/* The scenarios share one real control plane, each in a namespace of its own. SCENARIO=operator runs only that one. */

const SCENARIOS = { validation, lease: leaderElection, options: chartOptions, chart: chartLifeCycle, operator: operatorLifeCycle };
const kubelet = new Kubelet();

before(async () => {
  await Promise.all([startControlPlane(), buildImages()]);
  await kubectl(['apply', '-f', `${OPERATOR}/manifests/crds.yaml`, '-f', `${OPERATOR}/test/rig/service-monitors.yaml`]);
  await kubectl(['wait', '--for=condition=Established', 'crd', '--all']);
  void kubelet.run();
});

after(() => {
  kubelet.stop();
  stopControlPlane();
});

for (const [name, scenario] of Object.entries(SCENARIOS))
  test(name, { skip: process.env.SCENARIO?.includes(name) === false }, (context) => scenario(context, kubelet));
