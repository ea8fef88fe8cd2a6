import { Argument, type Command, Option } from 'commander';
import { countOf, urlOf } from './flags.js';
import { FLEET_LOADS, type FleetLoad } from './fleet-loads.js';
import { CLIENTS_MAX, type Endpoint, type LoadPlan } from './load-plan.js';

/** The options of all MQTT scenarios whose default depends on the load. */
const LOAD_OPTIONS: readonly string[] = ['qos', 'version', 'window', 'rate'];

interface FleetFlags extends FleetLoad {
  readonly host: string;
  readonly port: number;
  readonly url?: Endpoint;
  readonly against?: Endpoint;
  readonly topicPrefix?: string;
}

export type FleetFields = Pick<LoadPlan, 'publishers' | 'subscribers' | 'topics' | 'topicPrefix' | 'fleet'>;

/** Adds the argument and the options that only `robust-bench mqtt fleet` has. */
export function addFleetFlags(command: Command): void {
  const loads = Object.entries(FLEET_LOADS).map(([name, { summary }]) => `  ${name.padEnd(16)}${summary}`);
  for (const option of command.options) if (LOAD_OPTIONS.includes(option.name())) option.defaultValueDescription = 'set by the load';
  command
    .addArgument(new Argument('[load]', 'the load, whose values the options override').choices(Object.keys(FLEET_LOADS)).default('churn'))
    .option('--devices <n>', 'devices or gateways, with one connection each', countOf(1, CLIENTS_MAX))
    .option('--topics-per-device <n>', 'topics that each device uses in turn', countOf(1, 1_000_000))
    .option('--subscribers <n>', 'clients that subscribe to the topics of all devices', countOf(1, CLIENTS_MAX))
    .option('--churn <n>', 'subscription changes per second, on filters that match no message', countOf(0, 100_000))
    .option('--retain', 'publish retained messages')
    .option('--shared', 'the subscribers are members of one shared subscription')
    .option('--persistent', 'the subscribers have persistent sessions')
    .addOption(new Option('--websocket', 'connect over WebSocket; the default port is then 8083').conflicts('url'))
    .option('--topic-prefix <prefix>', 'topics are <prefix>/device<n>/sensor<n> (default: fleet-<random>)')
    .addHelpText('after', `\nLoads:\n${loads.join('\n')}`);
}

/** Gives the load's values to the options that the user has not set. @returns the parts of the plan that describe the fleet. */
export function applyFleetLoad(command: Command): FleetFields {
  const load: string = command.processedArgs[0];
  const isGiven = (option: string): boolean => command.getOptionValueSource(option) === 'cli';
  const isCommands = load === 'commands';
  if (isCommands && (isGiven('subscribers') || isGiven('shared')))
    command.error('error: --subscribers and --shared do not apply to commands, where the devices subscribe', { exitCode: 2 });
  for (const [option, value] of Object.entries(FLEET_LOADS[load])) if (!isGiven(option)) command.setOptionValue(option, value);

  const flags = command.opts<FleetFlags>();
  if (flags.websocket && flags.url === undefined) {
    if (flags.against !== undefined && flags.against.carrier === undefined)
      command.error('error: this load uses WebSocket; give --against a URL such as ws://host:8083/mqtt', { exitCode: 2 });
    const host = flags.host.includes(':') ? `[${flags.host}]` : flags.host;
    command.setOptionValue('url', urlOf(isGiven('port') ? `ws://${host}:${flags.port}` : `ws://${host}`));
  }
  return {
    publishers: isCommands ? 1 : flags.devices,
    subscribers: isCommands ? flags.devices : flags.subscribers,
    topics: isCommands ? flags.devices : 1,
    topicPrefix: flags.topicPrefix ?? `fleet-${Math.floor(Math.random() * 2 ** 31).toString(36)}`,
    fleet: {
      load,
      direction: isCommands ? 'to-devices' : 'from-devices',
      devices: flags.devices,
      topicsPerDevice: flags.topicsPerDevice,
      churnPerSecond: flags.churn,
      isRetained: flags.retain,
      isShared: flags.shared,
      isPersistent: flags.persistent,
    },
  };
}
