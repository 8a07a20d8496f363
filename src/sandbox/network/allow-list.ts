import ipaddr from 'ipaddr.js';

export interface NetworkTarget {
  /** A lowercase host name, or an IP address without brackets. */
  readonly host: string;
  readonly port: number;
}

/**
 * Says which addresses an allowed target may resolve to.
 * - `public`: only public internet addresses.
 * - `lan`: also addresses of a private network, because a wildcard entry has a port. Never loopback or link-local ones.
 * - `named`: any address, because the user or an executor listed the target by IP address or with a port.
 * - `registry`: any address, because the target is one of the user's package registries. The user's proxy is used if
 *   there is one.
 */
export type TargetPermission = 'lan' | 'named' | 'public' | 'registry';

interface AllowListEntry {
  readonly host: string;
  /** `*.host` matches all subdomains of `host`, but not `host` itself. */
  readonly isWildcard: boolean;
  /** Null means the default ports, 80 and 443. */
  readonly port: number | null;
  readonly isForDownloads?: true;
}

/** `downloadsFrom` is a host that gets only the requests that `DownloadFilter` lets through. */
export type AllowListItem = string | { readonly downloadsFrom: string };

export const defaultPorts: readonly number[] = [80, 443];

/** The entry that allows every public host on the default ports. */
export const anyPublicHost = '*';

/**
 * The targets that an agent may connect to. Entries are `host` or `*.host`, with an optional `:port`. Everything else
 * is denied.
 */
export class AllowList {
  /** Whether the list has `anyPublicHost`. `PublicAccess` handles that entry, and the methods below ignore it. */
  readonly isOpenToPublic: boolean;
  readonly #entries: readonly AllowListEntry[];

  readonly #registries: readonly AllowListEntry[];

  constructor(entries: readonly AllowListItem[], userRegistries: readonly string[] = []) {
    this.isOpenToPublic = entries.includes(anyPublicHost);
    this.#registries = userRegistries.flatMap((text) => parseEntry(text) ?? []);
    this.#entries = [...entries.flatMap((item) => parseItem(item) ?? []), ...this.#registries];
  }

  /** Returns how the target is allowed, or null if it is denied. */
  permissionFor({ host, port }: NetworkTarget): TargetPermission | null {
    const matches = this.#match({ host, port });
    const exactMatches = matches.filter(isSpecificService);
    if (exactMatches.length === 0 && matches.some((entry) => entry.port !== null)) return 'lan';
    if (exactMatches.length === 0) return matches.length === 0 ? null : 'public';
    return !isLoopback(host) && exactMatches.every((entry) => this.#registries.includes(entry)) ? 'registry' : 'named';
  }

  /** A public registry does not become the user's own because a file such as `~/.npmrc` names it. */
  allowsOnlyDownloads(target: NetworkTarget): boolean {
    const matches = this.#match(target).filter((entry) => !this.#registries.includes(entry));
    return !this.isOpenToPublic && matches.length > 0 && matches.every(({ isForDownloads }) => isForDownloads);
  }

  #match({ host, port }: NetworkTarget): readonly AllowListEntry[] {
    return this.#entries.filter((entry) => matchesHost(entry, host) && portsOf(entry).includes(port));
  }

  portsOf(host: string): readonly number[] {
    return this.#entries.filter((entry) => matchesHost(entry, host)).flatMap(portsOf);
  }

  /** Returns the targets that need no DNS lookup: IP addresses, and `localhost` entries with a port. */
  literalTargets(): readonly NetworkTarget[] {
    return this.#entries
      .filter(
        ({ host, port, isWildcard }) =>
          !isWildcard && (ipaddr.isValid(host) || (host === 'localhost' && port !== null)),
      )
      .flatMap((entry) => portsOf(entry).map((port) => ({ host: entry.host, port })));
  }
}

const matchesHost = (entry: AllowListEntry, host: string): boolean =>
  entry.isWildcard ? host.endsWith(`.${entry.host}`) : host === entry.host;

const portsOf = ({ port }: AllowListEntry): readonly number[] => (port === null ? defaultPorts : [port]);

/**
 * Whether the entry names one specific service, by a port or an IP address. Only these entries may reach every
 * address. A bare host name must not, because the domain's owner can point it at any address.
 */
const isSpecificService = ({ host, port, isWildcard }: AllowListEntry): boolean =>
  !isWildcard && (port !== null || ipaddr.isValid(host));

export const isLoopback = (host: string): boolean =>
  host === 'localhost' || (ipaddr.isValid(host) && ipaddr.process(host).range() === 'loopback');

const parseItem = (item: AllowListItem): AllowListEntry | null =>
  typeof item === 'string'
    ? parseEntry(item)
    : { host: item.downloadsFrom, isWildcard: false, port: null, isForDownloads: true };

function parseEntry(text: string): AllowListEntry | null {
  if (text === anyPublicHost) return null;
  const isWildcard = text.startsWith('*.');
  const { host, port } =
    /^(?<host>\[[^\]]*\]|[^:]*)(?::(?<port>\d{1,5}))?$/.exec(isWildcard ? text.slice(2) : text)?.groups ?? {};
  const name = host === undefined ? null : normalizeHost(host);
  return name === null ? null : { host: name, isWildcard, port: port === undefined ? null : Number(port) };
}

/** Parses `host:port`, as in an HTTP CONNECT request. Returns null for any other form. */
export function parseTarget(authority: string): NetworkTarget | null {
  const { host: rawHost, port } = /^(?<host>\[[^\]]*\]|[^:]*):(?<port>\d{1,5})$/.exec(authority)?.groups ?? {};
  const host = rawHost === undefined ? null : normalizeHost(rawHost);
  return host === null || port === undefined || Number(port) > 65_535 ? null : { host, port: Number(port) };
}

/**
 * Returns the canonical form of a host, or null if the host is invalid. For example, `0x7f.1` becomes `127.0.0.1`, so
 * an unusual spelling cannot bypass the allow-list.
 */
export function normalizeHost(text: string): string | null {
  if (text === '' || /[/?#@\\\s]/.test(text)) return null;
  const { hostname } = URL.parse(`http://${text}`) ?? {};
  return hostname === undefined || hostname === '' ? null : hostname.replace(/^\[(.*)\]$/, '$1').replace(/\.$/, '');
}
