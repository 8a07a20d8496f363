/** What a person refers to by a number, a name or an address: a repository on GitHub, and perhaps something in it. */
export interface Reference {
  /** In lower case, with its port; null if the text names none. */
  readonly host: string | null;
  readonly owner: string | null;
  readonly name: string | null;
  /** Of an issue or pull request; null if it is the repository that is meant. */
  readonly number: number | null;
  readonly isPull: boolean;
  /** The branch, and below it the folder, that the page shows. Branches can contain slashes too. */
  readonly tree: string | null;
}

/** In characters. A longer text is not a reference, and searching them for brackets would take long. */
const longest = 2_000;

/**
 * Removes what comes along when people copy: quotes, brackets, the full stop of a sentence, invisible characters, and
 * the text of a Markdown or Slack link.
 */
export function copied(text: string): string {
  if (text.length > longest) return text;
  const said = text
    .normalize('NFKC')
    .replaceAll(/\p{Default_Ignorable_Code_Point}/gu, '')
    .trim();
  const link = /^\[.*\]\(\s*<?([^\s<>()]+)[^()]*\)/s.exec(said) ?? /^<([^\s<>|]+)(?:\|[^<>]*)?>/.exec(said);
  return (link?.[1] ?? said).replace(/^[<([{"'`“”„‘’«»]+/, '').replace(/[>)\]}"'`“”„‘’«».,;:!?…]+$/, '');
}

const short = /^(?:(?:(?:github:)?(?<owner>[\w-]+)\/)?(?<name>[\w.-]+) ?#|#|GH-)?(?<number>\d{1,9})$/i;

/**
 * Reads `7`, `#7`, `GH-7`, `widgets#7`, `acme/widgets#7`, a task's key, and the addresses of a repository, its pages, its
 * API and its clones. Null for anything else.
 */
export function referenceIn(text: string): Reference | null {
  if (text.length > longest) return null;
  const said = copied(text);
  const found = short.exec(said)?.groups;
  if (found === undefined) return atAddress(said);
  const { owner = null, name = null, number } = found;
  return Number(number) === 0 ? null : { ...nothing, owner, name, number: Number(number) };
}

const nothing = { host: null, owner: null, name: null, number: null, isPull: false, tree: null };

/** `git@host:path` → `ssh://git@host/path`, `host.name/path` → `https://host.name/path` */
function withProtocol(said: string): string | null {
  if (/^(?:https?|ssh|git):\/\//i.test(said)) return said;
  const [, login, path] = /^([\w.-]+@\w[\w.-]*):(?!\/)(\S+)$/.exec(said) ?? [];
  if (login !== undefined) return `ssh://${login}/${path}`;
  return /^(?:[\w-]+(?:\.[\w-]+)+|localhost)(?::\d+)?\/[^/\s]+\/\S+$/.test(said) ? `https://${said}` : null;
}

const page =
  /^\/(?<owner>[\w-]+)\/(?<name>[\w.-]+?)(?:\.git)?(?:\/(?<kind>issues?|pulls?|tree|blob)\/(?<rest>.+))?(?:\/.*)?$/;

function atAddress(said: string): Reference | null {
  const address = withProtocol(said);
  // `acme/widgets/issues/7` is the end of an address.
  const isPartial = address === null && /^[\w-]+\/[\w.-]+\/(?:issues|pull)\/\d/.test(said);
  const full = isPartial ? `https://host/${said}` : address;
  if (full === null || !URL.canParse(full)) return null;
  const { protocol, hostname, host, pathname, searchParams } = new URL(full);
  const { owner = null, name = null, kind = '', rest = '' } = page.exec(withoutApi(pathname))?.groups ?? {};
  // ssh uses another port of the same server.
  const server = protocol.startsWith('http') ? host : hostname;
  const where = { ...nothing, host: isPartial ? null : server.toLowerCase() };
  // Lists and project boards open an issue beside the others: `?issue=acme%7Cwidgets%7C22`. It covers the page's own.
  const panel = /^([\w-]+)\|([\w.-]+)\|([1-9]\d{0,8})$/.exec(searchParams.get('issue') ?? '');
  if (panel !== null) return { ...where, owner: panel[1] ?? null, name: panel[2] ?? null, number: Number(panel[3]) };
  if (owner === null) return null;
  const isPull = kind.startsWith('pull');
  const [number = null] = /^[1-9]\d{0,8}(?=\/|$)/.exec(isPull || kind.startsWith('issue') ? rest : '') ?? [];
  return { ...where, owner, name, number: number === null ? null : Number(number), isPull, tree: treeOf(kind, rest) };
}

const withoutApi = (pathname: string): string => pathname.replace(/^(?:\/api\/v3)?\/repos(?=\/[^/]+\/)/, '');

/** A file is shown below its folder. */
function treeOf(kind: string, rest: string): string | null {
  const path = kind === 'blob' ? rest.replace(/\/[^/]*$/, '') : rest;
  if ((kind !== 'tree' && kind !== 'blob') || /%(?![\da-f]{2})/i.test(path)) return null;
  return decodeURIComponent(path).replace(/\/+$/, '');
}
