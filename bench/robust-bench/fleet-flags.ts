import { Argument, type Command, Option } from 'commander';
import { countOf, endpointOver } from './flags.js';
import { DEFAULT_PORTS, FLEET_LOADS, type FleetFields, type FleetLoad, fleetFieldsOf, schemeOf } from './fleet-loads.js';
import { CLIENTS_MAX, type Endpoint } from './load-plan.js';

/** The options of all MQTT scenarios whose default depends on the load. */
const LOAD_OPTIONS: readonly string[] = ['qos', 'version', 'window', 'rate'];

interface FleetFlags extends FleetLoad {
  readonly host: string;
  readonly port: number;
  readonly url?: Endpoint;
  readonly against?: Endpoint;
  readonly topicPrefix?: string;
}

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
    .addOption(new Option('--tls', 'connect over TLS; the default port is then 1884, or 8084 with WebSocket').conflicts('url'))
    .option('--topic-prefix <prefix>', 'topics are <prefix>/device<n>/sensor<n> (default: fleet-<random>)')
    .addHelpText('after', `\nLoads:\n${loads.join('\n')}`);
}

/** Gives the load's values to the options that the user has not set. @returns the parts of the plan that describe the fleet. */
export function applyFleetLoad(command: Command): FleetFields {
  const load: string = command.processedArgs[0];
  const isGiven = (option: string): boolean => command.getOptionValueSource(option) === 'cli';
  if (load === 'commands' && (isGiven('subscribers') || isGiven('shared')))
    command.error('error: --subscribers and --shared do not apply to commands, where the devices subscribe', { exitCode: 2 });
  for (const [option, value] of Object.entries(FLEET_LOADS[load])) if (!isGiven(option)) command.setOptionValue(option, value);

  const flags = command.opts<FleetFlags>();
  const scheme = schemeOf(flags);
  if (scheme !== 'mqtt' && flags.url === undefined) {
    if (flags.against !== undefined && flags.against.carrier === undefined) {
      const example = `${scheme}://host:${DEFAULT_PORTS[scheme]}${flags.websocket ? '/mqtt' : ''}`;
      command.error(`error: this load uses ${flags.websocket ? 'WebSocket' : 'TLS'}; give --against a URL such as ${example}`, {
        exitCode: 2,
      });
    }
    command.setOptionValue('url', endpointOver(scheme, flags.host, isGiven('port') ? flags.port : DEFAULT_PORTS[scheme]));
  }
  return fleetFieldsOf(load, flags, flags.topicPrefix);
}
