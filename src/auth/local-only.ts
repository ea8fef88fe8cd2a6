import { isLocalAddress } from '../base/ip-network.js';
import type { SecurityProfile } from '../settings/auth-chain.js';
import type { Origin } from './ports.js';

/*
  Unless the security profile is `open`, only clients on this machine may connect without credentials. The settings ensure this by keeping
  such listeners on a loopback address. Two kinds of outsider still reach that address: a foreign page in a local browser, and a remote
  client of a local proxy. A proxy names its client in an HTTP header or with the PROXY protocol.
*/

/** Returns why the client must log in even if its listener allows anonymous clients, or null if it need not. */
export function whyLoginIsRequired({ address, foreignOrigin, isRemoteBehindProxy }: Origin, profile: SecurityProfile): string | null {
  if (profile === 'open') return null;
  if (isRemoteBehindProxy === true || !isLocalAddress(address))
    return 'a client that comes through a proxy must log in, unless security.profile is "open"';
  return foreignOrigin === undefined ? null : `a web page of ${foreignOrigin} must log in, unless the listener has it in its origins`;
}
