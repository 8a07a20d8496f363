import { type ChosenAgents, type ExecutorChoiceFailure, formatExecutor } from '../../agents/executors/choose.ts';
import { sanitizeLine, sanitizeName } from '../../base/console-text.ts';
import { wrapToFit } from '../../base/text/width.ts';
import type { TokenCheckResult } from '../../forge/open.ts';
import type { ForgeAddress } from '../../forge/server.ts';
import type { PeerService } from '../../peer/service.ts';

/** The URL of the HTTP API and the location of its token. */
export interface HttpApiInfo {
  readonly url: string;
  /** The token's location: a file path or the name of an environment variable. */
  readonly tokenIn: string;
}

/** The data for the summary that the peer prints after startup. */
export interface StartupOverview {
  readonly agents: ChosenAgents | ExecutorChoiceFailure;
  /** The result of checking the GitHub login. Null if GitHub has not answered yet. */
  readonly login: TokenCheckResult | null;
  readonly forge: ForgeAddress;
  readonly api: HttpApiInfo | null;
  /**
   * Null unless this is the PC's first start. `joinCode` is a secret. It is set only for a new mesh, and only if the
   * output is a terminal.
   */
  readonly firstStart: { readonly joinCode: string | null } | null;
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
export function overviewText(
  { agents, login, forge, api, firstStart }: StartupOverview,
  columns: number | null,
): string {
  const rows: readonly Row[] = [
    ...agentRows(agents),
    [forge.name, loginText(login, forge)],
    ...(api === null ? [] : [['API', `${api.url}, token in ${api.tokenIn}`] as const]),
    ...(columns === null
      ? []
      : [['stop', 'Ctrl-C; to run it without this terminal: peer start --background'] as const]),
    ...(firstStart === null || 'reason' in agents
      ? []
      : [['next', `in another terminal: ${exampleCommand(login)}`] as const]),
    ...(firstStart === null ? [] : [morePcsRow(firstStart.joinCode)]),
  ];
  const lines = rows.flatMap(([label, text]) =>
    wrapToFit(sanitizeLine(text), Math.max(20, (columns ?? defaultColumns) - labelWidth - 2)).map(
      (line, index) => `  ${(index === 0 ? label : '').padEnd(labelWidth)}${line}`,
    ),
  );
  // Put the join code on its own unwrapped line, so it is easy to copy.
  const joinLines = firstStart?.joinCode == null ? [] : [`  peer join ${firstStart.joinCode}`, '  peer start'];
  return [...lines, ...joinLines].join('\n');
}

/** Suggests a first command. Without a GitHub login, only local folders and other git servers work. */
const exampleCommand = (login: TokenCheckResult | null): string =>
  login?.type === 'none'
    ? "peer submit --prompt 'What to do' --repo ./my-repository"
    : 'peer submit 7 --repo OWNER/NAME';

const morePcsRow = (joinCode: string | null): Row => [
  'more PCs',
  joinCode === null
    ? 'run `peer invite` here, then `peer join CODE` on the other PC'
    : 'install issue-mesh on the other PC, and run:',
];

function agentRows(agentChoice: ChosenAgents | ExecutorChoiceFailure): readonly Row[] {
  if ('reason' in agentChoice)
    return [['agent', `none, so this PC takes no work: ${agentChoice.fixes.join(', or ') || agentChoice.reason}`]];
  return [
    ...agentChoice.agents.flatMap((agent, index): readonly Row[] => [
      [index === 0 ? 'agent' : 'then', formatExecutor(agent)],
      ...(agent.paidBy ? [['paid by', agent.paidBy] satisfies Row] : []),
    ]),
    ...agentChoice.unavailable.map(({ reason }): Row => ['missing', reason]),
  ];
}

function loginText(login: TokenCheckResult | null, { loginAdvice }: ForgeAddress): string {
  switch (login?.type) {
    case undefined:
      return 'has not responded yet';
    case 'valid':
      return `logged in as ${login.login}`;
    case 'none':
      return `no credentials, so this PC cannot open pull requests: ${loginAdvice}, then start the peer again`;
    case 'refused':
      return login.error.code === 'unauthorized'
        ? `this PC cannot open pull requests, because ${login.error.message}`
        : login.error.message;
  }
}
