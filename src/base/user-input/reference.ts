/** A parsed reference to a GitHub repository, or to an issue, pull request or folder in it. */
export interface Reference {
  /** Lower case, including the port. Null if the text has no host. */
  readonly host: string | null;
  readonly owner: string | null;
  readonly name: string | null;
  /** The issue or pull request number. Null for a reference to the repository itself. */
  readonly number: number | null;
  readonly isPull: boolean;
  /**
   * The `<branch>/<folder>` path after `/tree/`, `/blob/` or Gitea's `/src/branch/` in a URL. The path is not split,
   * because branch names can contain slashes.
   */
  readonly tree: string | null;
}

/** Longer text is rejected without parsing, because matching the link patterns against it would be slow. */
const maxReferenceLength = 2_000;

/**
 * Strips copy-and-paste artifacts: quotes, brackets, trailing punctuation, invisible characters, and the label of a
 * Markdown or Slack link.
 */
export function cleanPastedText(text: string): string {
  if (text.length > maxReferenceLength) return text;
  const normalized = text
    .normalize('NFKC')
    .replaceAll(/\p{Default_Ignorable_Code_Point}/gu, '')
    .trim();
  const link = /^\[.*\]\(\s*<?([^\s<>()]+)[^()]*\)/s.exec(normalized) ?? /^<([^\s<>|]+)(?:\|[^<>]*)?>/.exec(normalized);
  return (link?.[1] ?? normalized).replace(/^[<([{"'`“”„‘’«»]+/, '').replace(/[>)\]}"'`“”„‘’«».,;:!?…]+$/, '');
}

const shorthandPattern = /^(?:(?:(?:github:)?(?<owner>[\w-]+)\/)?(?<name>[\w.-]+) ?#|#|GH-)?(?<number>\d{1,9})$/i;

/**
 * Parses `7`, `#7`, `GH-7`, `widgets#7`, `acme/widgets#7`, a task key, or a repository's web, API or clone URL. Returns
 * null for anything else.
 */
export function parseReference(text: string): Reference | null {
  if (text.length > maxReferenceLength) return null;
  const input = cleanPastedText(text);
  const groups = shorthandPattern.exec(input)?.groups;
  if (groups === undefined) return parseReferenceUrl(input);
  const { owner = null, name = null, number } = groups;
  return Number(number) === 0 ? null : { ...emptyReference, owner, name, number: Number(number) };
}

const emptyReference = { host: null, owner: null, name: null, number: null, isPull: false, tree: null };

/** `git@host:path` → `ssh://git@host/path`, `host.name/path` → `https://host.name/path` */
function withProtocol(input: string): string | null {
  if (/^(?:https?|ssh|git):\/\//i.test(input)) return input;
  const [, userAndHost, path] = /^([\w.-]+@\w[\w.-]*):(?!\/)(\S+)$/.exec(input) ?? [];
  if (userAndHost !== undefined) return `ssh://${userAndHost}/${path}`;
  return /^(?:[\w-]+(?:\.[\w-]+)+|localhost)(?::\d+)?\/[^/\s]+\/\S+$/.test(input) ? `https://${input}` : null;
}

const pagePathPattern =
  /^\/(?<owner>[\w-]+)\/(?<name>[\w.-]+?)(?:\.git)?(?:\/(?<kind>issues?|pulls?|tree|blob|src\/branch)\/(?<rest>.+))?(?:\/.*)?$/;

function parseReferenceUrl(input: string): Reference | null {
  const address = withProtocol(input);
  // Also accept a URL without its host, such as `acme/widgets/issues/7`.
  const isHostOmitted = address === null && /^[\w-]+\/[\w.-]+\/(?:issues|pulls?)\/\d/.test(input);
  const fullUrl = isHostOmitted ? `https://host/${input}` : address;
  if (fullUrl === null || !URL.canParse(fullUrl)) return null;
  const { protocol, hostname, host, pathname, searchParams } = new URL(fullUrl);
  const {
    owner = null,
    name = null,
    kind = '',
    rest: subPath = '',
  } = pagePathPattern.exec(stripApiPrefix(pathname))?.groups ?? {};
  // Drop the port of an ssh or git URL: it differs from the server's web port.
  const webHost = protocol.startsWith('http') ? host : hostname;
  const hostReference = { ...emptyReference, host: isHostOmitted ? null : webHost.toLowerCase() };
  // Issue lists and project boards open an issue in a side panel: `?issue=acme%7Cwidgets%7C22`. That issue takes
  // precedence over the page behind it.
  const panelIssueMatch = /^([\w-]+)\|([\w.-]+)\|([1-9]\d{0,8})$/.exec(searchParams.get('issue') ?? '');
  if (panelIssueMatch !== null)
    return {
      ...hostReference,
      owner: panelIssueMatch[1] ?? null,
      name: panelIssueMatch[2] ?? null,
      number: Number(panelIssueMatch[3]),
    };
  if (owner === null) return null;
  const isPull = kind.startsWith('pull');
  const [number = null] = /^[1-9]\d{0,8}(?=\/|$)/.exec(isPull || kind.startsWith('issue') ? subPath : '') ?? [];
  return {
    ...hostReference,
    owner,
    name,
    number: number === null ? null : Number(number),
    isPull,
    tree: treePathOf(kind, subPath),
  };
}

const stripApiPrefix = (pathname: string): string => pathname.replace(/^(?:\/api\/v[13])?\/repos(?=\/[^/]+\/)/, '');

/** Returns the `<branch>/<folder>` of a tree or blob URL. For a file, that is its parent folder. */
function treePathOf(kind: string, subPath: string): string | null {
  const path = kind === 'blob' ? subPath.replace(/\/[^/]*$/, '') : subPath;
  if (!['tree', 'blob', 'src/branch'].includes(kind)) return null;
  try {
    return decodeURIComponent(path).replace(/\/+$/, '');
  } catch {
    // A percent escape is malformed, or is not UTF-8.
    return null;
  }
}
