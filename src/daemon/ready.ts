import { type ChosenAgents, type ExecutorChoiceFailure, formatExecutor } from '../agents/executors/choose.ts';
import { sanitizeLine, sanitizeName } from '../base/console-text.ts';
import { wrap } from '../base/width.ts';
import type { TokenCheck } from '../github/api/access.ts';
import type { PeerService } from '../peer/service.ts';

/** The URL of the HTTP API and the location of its token. */
export interface HttpApiInfo {
  readonly url: string;
  /** A file path or the name of an environment variable. */
  readonly tokenIn: string;
}

/** The data for the summary that the peer prints after startup. */
export interface StartupOverview {
  readonly agents: ChosenAgents | ExecutorChoiceFailure;
  /** Null if GitHub has not answered yet. */
  readonly github: TokenCheck | null;
  readonly api: HttpApiInfo | null;
  /** Set only on the first start. `joinCode` is null where the code must not be shown, such as in a log file. */
  readonly first: { readonly joinCode: string | null } | null;
}

type Row = readonly [label: string, text: string];

const labelWidth = 10;
export const defaultColumns = 80;

/** Formats the line that announces that the peer is ready. Scripts wait for this line. */
export function readyText(service: Pick<PeerService, 'name' | 'mesh' | 'addresses'>): string {
  const [address] = service.addresses().map(toHostPort);
  return `ready: ${sanitizeName(service.name)} in the mesh ${sanitizeName(service.mesh)}${address === undefined ? '' : `, on ${address}`}`;
}

/** The ready line for `--log-format json`. Fields may be added but never renamed. */
export const readyJson = (service: Pick<PeerService, 'self' | 'addresses'>, api: HttpApiInfo | null) => ({
  event: 'ready',
  peer: service.self,
  addresses: service.addresses(),
  ...(api && { api }),
});

/** Converts a multiaddr to the form that `--peer` accepts, such as `192.168.1.10:4001`. */
function toHostPort(multiaddr: string): string {
  const [, version, host, port] = /^\/(ip4|ip6|dns)\/([^/]+)\/tcp\/(\d+)/.exec(multiaddr) ?? [];
  if (host === undefined) return multiaddr;
  return `${version === 'ip6' ? `[${host}]` : host}:${port}`;
}

/** Formats the summary of this PC's capabilities. On the first start, adds the next steps. */
export function overviewText({ agents, github, api, first }: StartupOverview, columns: number | null): string {
  const rows: readonly Row[] = [
    ...agentRows(agents),
    ['GitHub', gitHubText(github)],
    ...(api === null ? [] : [['API', `${api.url}, token in ${api.tokenIn}`] as const]),
    ...(columns === null
      ? []
      : [['stop', 'Ctrl-C; to run it without this terminal: peer start --background'] as const]),
    ...(first === null || 'reason' in agents
      ? []
      : [['next', `in another terminal: ${exampleCommand(github)}`] as const]),
    ...(first === null ? [] : [morePcsRow(first.joinCode)]),
  ];
  const lines = rows.flatMap(([label, text]) =>
    wrap(sanitizeLine(text), Math.max(20, (columns ?? defaultColumns) - labelWidth - 2)).map(
      (line, index) => `  ${(index === 0 ? label : '').padEnd(labelWidth)}${line}`,
    ),
  );
  // Put the join code on its own unwrapped line, so it is easy to copy.
  const joinLines = first?.joinCode == null ? [] : [`  peer join ${first.joinCode}`, '  peer start'];
  return [...lines, ...joinLines].join('\n');
}

/** Suggests a first command. Without a GitHub login, only local folders and other git servers work. */
const exampleCommand = (github: TokenCheck | null): string =>
  github?.type === 'none'
    ? "peer submit --prompt 'What to do' --repo ./my-repository"
    : 'peer submit 7 --repo OWNER/NAME';

const morePcsRow = (joinCode: string | null): Row => [
  'more PCs',
  joinCode === null
    ? '`peer invite` here prints the code for `peer join CODE` there'
    : 'install `peer` there, and run:',
];

function agentRows(chosen: ChosenAgents | ExecutorChoiceFailure): readonly Row[] {
  if ('reason' in chosen)
    return [['agent', `none, so this PC takes no work: ${chosen.fixes.join(', or ') || chosen.reason}`]];
  return [
    ...chosen.agents.map((agent, index): Row => [index === 0 ? 'agent' : 'then', formatExecutor(agent)]),
    ...chosen.missing.map(({ reason }): Row => ['missing', reason]),
  ];
}

function gitHubText(github: TokenCheck | null): string {
  switch (github?.type) {
    case undefined:
      return 'does not answer yet';
    case 'valid':
      return `logged in as ${github.login}`;
    case 'none':
      return 'no login, so this PC opens no pull requests: set GITHUB_TOKEN or run `gh auth login`, then start again';
    case 'refused':
      return github.error.code === 'unauthorized'
        ? `this PC opens no pull requests, because ${github.error.message}`
        : github.error.message;
  }
}
