import ipaddr from 'ipaddr.js';

export interface Target {
  /** A name in lower case, or an address without brackets. */
  readonly host: string;
  readonly port: number;
}

/**
 * `named`: a person or an executor named this exact machine, so it may be anywhere. `public`: allowed only if it is on
 * the public internet. `registry`: one of the person's own, which may be anywhere, also behind their proxy.
 */
export type Permit = 'named' | 'public' | 'registry';

interface Entry {
  readonly host: string;
  /** `*.host` matches all names below `host`, but not `host` itself. */
  readonly isWildcard: boolean;
  /** Null for the usual ports, 80 and 443. */
  readonly port: number | null;
}

export const usualPorts: readonly number[] = [80, 443];

/**
 * Where an agent may connect to. Entries are `host` or `*.host`, each with or without `:port`. Everything else is
 * refused.
 */
export class AllowList {
  readonly #entries: readonly Entry[];

  readonly #registries: readonly Entry[];

  constructor(entries: readonly string[], ownRegistries: readonly string[] = []) {
    this.#registries = ownRegistries.flatMap((text) => entryOf(text) ?? []);
    this.#entries = [...entries.flatMap((text) => entryOf(text) ?? []), ...this.#registries];
  }

  permit({ host, port }: Target): Permit | null {
    const found = this.#entries.filter((entry) => fitsHost(entry, host) && portsOf(entry).includes(port));
    const named = found.filter(namesOneMachine);
    if (named.length === 0) return found.length === 0 ? null : 'public';
    return !isLoopback(host) && named.every((entry) => this.#registries.includes(entry)) ? 'registry' : 'named';
  }

  /** The ports that are allowed on a host. */
  portsOf(host: string): readonly number[] {
    return this.#entries.filter((entry) => fitsHost(entry, host)).flatMap(portsOf);
  }

  /** What programs reach without asking a resolver: addresses, and the services of `localhost`. */
  withoutLookup(): readonly Target[] {
    return this.#entries
      .filter(
        ({ host, port, isWildcard }) =>
          !isWildcard && (ipaddr.isValid(host) || (host === 'localhost' && port !== null)),
      )
      .flatMap((entry) => portsOf(entry).map((port) => ({ host: entry.host, port })));
  }
}

const fitsHost = (entry: Entry, host: string): boolean =>
  entry.isWildcard ? host.endsWith(`.${entry.host}`) : host === entry.host;

const portsOf = ({ port }: Entry): readonly number[] => (port === null ? usualPorts : [port]);

/** An entry with a port or an address names a specific service. A name alone points to whatever its owner chooses. */
const namesOneMachine = ({ host, port, isWildcard }: Entry): boolean =>
  !isWildcard && (port !== null || ipaddr.isValid(host));

export const isLoopback = (host: string): boolean =>
  host === 'localhost' || (ipaddr.isValid(host) && ipaddr.process(host).range() === 'loopback');

function entryOf(text: string): Entry | null {
  const isWildcard = text.startsWith('*.');
  const { host, port } =
    /^(?<host>\[[^\]]*\]|[^:]*)(?::(?<port>\d{1,5}))?$/.exec(isWildcard ? text.slice(2) : text)?.groups ?? {};
  const name = host === undefined ? null : hostOf(host);
  return name === null ? null : { host: name, isWildcard, port: port === undefined ? null : Number(port) };
}

/** Parses `host:port`, as in CONNECT; null if it has another form. */
export function targetOf(authority: string): Target | null {
  const { host: raw, port } = /^(?<host>\[[^\]]*\]|[^:]*):(?<port>\d{1,5})$/.exec(authority)?.groups ?? {};
  const host = raw === undefined ? null : hostOf(raw);
  return host === null || port === undefined || Number(port) > 65_535 ? null : { host, port: Number(port) };
}

/** Normalizes a host. `0x7f.1` connects to 127.0.0.1, so the check must treat it as 127.0.0.1 too. */
export function hostOf(text: string): string | null {
  if (text === '' || /[/?#@\\\s]/.test(text)) return null;
  const { hostname } = URL.parse(`http://${text}`) ?? {};
  return hostname === undefined || hostname === '' ? null : hostname.replace(/^\[(.*)\]$/, '$1').replace(/\.$/, '');
}
