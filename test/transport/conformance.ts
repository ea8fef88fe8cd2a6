import { blockConformance } from './conformance-blocks.js';
import { cuttingConformance } from './conformance-cutting.js';
import { inputBudgetConformance } from './conformance-input-budget.js';
import { outputConformance } from './conformance-output.js';
import { outputBudgetConformance } from './conformance-output-budget.js';
import { socketConformance } from './conformance-sockets.js';
import { topicConformance } from './conformance-topics.js';
import { trafficConformance } from './conformance-traffic.js';
import type { CreateUnderTest } from './under-test.js';

/** What every transport has to do: the port's sentences as tests. */
export function transportConformance(name: string, create: CreateUnderTest): void {
  cuttingConformance(name, create);
  topicConformance(name, create);
  blockConformance(name, create);
  inputBudgetConformance(name, create);
  outputConformance(name, create);
  outputBudgetConformance(name, create);
  socketConformance(name, create);
  trafficConformance(name, create);
}
