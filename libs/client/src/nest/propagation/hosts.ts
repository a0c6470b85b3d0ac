/** Compares the addresses of requests with the URLs of the option `hosts`. */
import { shared } from '@assent/context';
import type { Application, Unit } from '../../global/units/index.js';

/** The applications that have not shut down. */
export const runningApplications = shared('running-applications.v1', () => new Set<Application>());

/** Code that belongs to no application follows the lists of all of them. */
export function hostsOf(unit: Unit | undefined): string[] {
  const owners = unit?.application === undefined ? [unit, ...runningApplications] : [unit.application];
  return owners.flatMap((owner) => {
    const propagation = owner?.settings?.propagation;
    return propagation ? (propagation.hosts ?? []) : [];
  });
}

export function addressOfUrl(url: string): string {
  const { hostname, port, protocol } = new URL(url);
  return `${hostname}:${port || (protocol === 'https:' ? 443 : 80)}`;
}

/** Returns the host and port of a gRPC target such as `dns:///payment:5000`. Other targets, such as a Unix socket, match no URL. */
export function addressOfTarget(target: string): string {
  const address = /^(?:dns|ipv4|ipv6):(?:\/\/[^/]*\/)?([^/]+)$/.exec(target)?.[1];
  const url = `https://${address}`;
  return address !== undefined && URL.canParse(url) ? addressOfUrl(url) : target;
}
