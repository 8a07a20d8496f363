import { basename } from 'node:path';
import { ExitCodes } from '../../src/base/exit.ts';
import { type Home, locateHome } from '../../src/peer/home/home.ts';
import { flagNameOf, settingRows } from '../../src/peer/home/settings/table.ts';

/** Every variable that the peer or a command reads, except those of the shell (`PATH`, `HOME`). */
export const environmentVariables: Readonly<Record<string, string>> = {
  PEER_HOME: 'The state folder. Default: `~/.issue-mesh`.',
  PEER_MESH_KEY: 'The mesh key, 64 hex digits, instead of the one in the state folder.',
  PEER_API_TOKEN: 'The token of the [HTTP API](api.md), 16 characters or more, instead of the one in the state folder.',
  'GITHUB_TOKEN, GH_TOKEN': 'The [login for GitHub](../guides/github.md#logins). Default: the login of `gh`.',
  'GITHUB_APP_ID, GITHUB_APP_PRIVATE_KEY_FILE':
    'A [GitHub App](../guides/github.md#as-a-github-app) to log in as, instead of a token.',
  GITHUB_WEBHOOK_SECRET: 'The secret of [webhooks](../guides/github.md#webhooks).',
  GITHUB_SERVER_URL: 'The web address of your GitHub Enterprise. Default: `https://github.com`.',
  GITHUB_API_URL: 'Its API, if that is elsewhere than usual.',
  'GITEA_SERVER_URL, GITEA_TOKEN': 'Your [Gitea or Forgejo](../guides/gitea.md), instead of GitHub.',
  GIT_SSH_COMMAND: 'The command that git runs for ssh. Other settings for servers come from your git configuration.',
  ANTHROPIC_API_KEY: 'For the agents `anthropic` and `claude-code`.',
  ANTHROPIC_BASE_URL: 'Another server that speaks the Messages API. Default: `https://api.anthropic.com`.',
  ANTHROPIC_MODEL: 'The [model of that server](../guides/local-models.md), if it is not Claude.',
  ANTHROPIC_AUTH_TOKEN: 'For `claude-code`: the token of a gateway.',
  CLAUDE_CODE_OAUTH_TOKEN: 'The token of a Claude plan, from `claude setup-token`.',
  CLAUDE_CODE_MAX_CONTEXT_TOKENS:
    'How much a [model of your own](../guides/local-models.md#the-model) can read, for `claude-code`.',
  'CLAUDE_CODE_PATH, CODEX_PATH': 'The `claude` or `codex` program, if it is not on the `PATH`.',
  'CLAUDE_CONFIG_DIR, CODEX_HOME': 'Where they keep your login. Default: `~/.claude` and `~/.codex`.',
  'CODEX_API_KEY, OPENAI_API_KEY': 'An OpenAI key for [Codex](../guides/agents.md#codex).',
  OPENAI_BASE_URL:
    'Another server that speaks the Responses API, for these two keys. Default: `https://api.openai.com/v1`.',
  LOG_LEVEL: 'How much the peer logs: `debug`, `info`, `warn`, `error` or `silent`. Default: `info`.',
  'HTTPS_PROXY, HTTP_PROXY, NO_PROXY': 'The proxy for internet access. Agents use it too.',
  'NODE_EXTRA_CA_CERTS, SSL_CERT_FILE': 'Certificates of your company. Agents get these and similar variables too.',
  'VIRTUAL_ENV, CONDA_PREFIX':
    'The Python environment that you started the peer in. The [setup](test-results.md) then leaves out `pip install`.',
  'NPM_CONFIG_USERCONFIG, PIP_EXTRA_INDEX_URL, NETRC':
    'Your [private registries](sandbox.md#private-registries). Similar variables apply too.',
  'CONDARC, MAMBARC': 'The settings file of the micromamba that installs [tools](tools.md).',
  PEER_WATCHDOG: 'Only for the peer itself. Do not set it.',
  NO_COLOR: 'Set it to anything to switch colors off.',
};

const exitCodes: Readonly<Record<keyof typeof ExitCodes, string>> = {
  done: 'Done. With `--follow`, also if a check fails and the result is a draft: `--json` then says `"verified": false`.',
  failed:
    'The work failed or waits for your answer, or the command could not do what you asked. If a submission or a cancel is pending, the peer keeps trying.',
  usage: 'Wrong usage or configuration. Nothing was changed.',
  cancelled: 'The task that you followed was cancelled.',
  noPeer: 'No peer is running on this PC, or none was found.',
  interrupted: 'You pressed Ctrl-C while following a task. The task continues.',
};

const internal = 'What the peer notes for itself.';

const stateFolder: Readonly<Record<Exclude<keyof Home, 'folder'>, string>> = {
  identity: 'The private key of this peer. Never use it on two PCs.',
  mesh: 'The name, the key and the members of the mesh. Keep it as secret as a password. `mesh-*.json` is the same for another `PEER_MESH_KEY`.',
  name: 'The last `--name` given to this PC. A name in `config.json` wins over it.',
  config: 'Your settings.',
  lastOptions: 'The options of the last `peer start`, for the next one. `config.json` wins over them.',
  log: 'The log of a peer that was started with `--background`.',
  apiToken: 'The token of the [HTTP API](api.md#the-token). Delete it to get a new one.',
  signInSalt: 'Changes with `peer status --sign-out`. If you delete it, the first sign-ins work again.',
  costs: 'What agents have cost, for a year.',
  store:
    "The peer's votes and tasks. `store.writes` shows whether it is complete. `store.damaged-*` is one that could not be read.",
  clones: 'Where your own clones are, so that commits get [your identity](../guides/handover.md#the-author) there.',
  mirrors: 'Copies of repositories. They may be deleted while no peer runs.',
  downloads:
    'The [warm checkout](setup.md#the-next-task-is-warm) of each repository, and its working copies. It may be deleted.',
  checks:
    'What the peer has [learned](test-results.md#what-the-peer-remembers) about the checks of each repository. It may be deleted.',
  workspaces: 'Clones of agents. `kept-*` folders hold unpublished work.',
  agentLogs: 'What agents printed, for 30 days and at most 1 GiB.',
  service: 'What `peer service install` made: the start script, and `environment` with the keys of the peer.',
  programs: 'The versions that `peer update` has added, and which one runs.',
  pauseMarker: internal,
  sandboxMarker: internal,
  sentNotifications: internal,
  legacyPulls: internal,
  idlePulls: internal,
  scratch: internal,
};

/** docs/reference/configuration.md, generated from the settings and the tables above. */
export function configurationPage(): string {
  return `<!-- Written by \`npm run docs\` from the code. Do not edit. -->
# Configuration

A flag wins over \`config.json\`, and \`config.json\` wins over the default.

## \`config.json\`

Your defaults for \`peer start\`, in the state folder. All settings are optional:

\`\`\`sh
mkdir -p ~/.issue-mesh
cat > ~/.issue-mesh/config.json <<'END'
{
  "specialties": ["backend", "testing"],
  "capacity": 2,
  "dailyBudgetUsd": 10,
  "verify": { "acme/widgets": "make check" }
}
END
peer doctor
\`\`\`

Comments and a comma after the last item are allowed. \`peer doctor\` checks the file, and names the line of a mistake. A
running peer reads it at its next start. In place of \`owner/name\`, a repository can be a URL or a path.

${table(['setting and flag', 'takes', 'meaning'], settingRows.map(describeSetting))}

## Environment variables

Set them where you run \`peer start\`. The other commands ask the running peer. The value of a token or key may also be the
absolute path of a file that contains it, such as \`/run/secrets/token\`.

${table(
  ['variable', 'meaning'],
  Object.entries(environmentVariables).map(([names, text]) => [names.split(', ').map(code).join(', '), text]),
)}

## Exit codes

${table(
  ['code', 'meaning'],
  Object.entries(exitCodes).map(([name, text]) => [String(ExitCodes[name as keyof typeof ExitCodes]), text]),
)}

## The state folder

\`~/.issue-mesh\`, or what \`PEER_HOME\` names.

${table(['', 'holds'], stateRows())}

Before you restore this folder from a backup or delete its store, read [A PC has trouble](../guides/troubleshooting.md#a-pc-has-trouble).
`;
}

function describeSetting([name, setting]: (typeof settingRows)[number]): readonly string[] {
  const flag = flagNameOf(setting);
  const defaultText = setting.default === undefined ? setting.ifUnset : code(JSON.stringify(setting.default));
  const meaning = defaultText === undefined ? setting.description : `${setting.description} Default: ${defaultText}.`;
  return [flag === undefined ? code(name) : `${code(name)}, ${code(flag)}`, setting.type.expected, meaning];
}

function stateRows(): readonly (readonly string[])[] {
  const home = locateHome({});
  const byText = Map.groupBy(Object.entries(stateFolder), ([, text]) => text);
  return [...byText].map(([text, rows]) => [
    rows.map(([name]) => code(basename(home[name as keyof Home]))).join(', '),
    text,
  ]);
}

const code = (text: string): string => `\`${text}\``;

const row = (cells: readonly string[]): string => `| ${cells.map((cell) => cell.replaceAll('|', '\\|')).join(' | ')} |`;
const table = (head: readonly string[], rows: readonly (readonly string[])[]): string =>
  [row(head), row(head.map(() => '---')), ...rows.map(row)].join('\n');
