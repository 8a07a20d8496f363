import { basename } from 'node:path';
import { ExitCodes } from '../../src/base/exit.ts';
import { type Home, locateHome } from '../../src/peer/home/home.ts';
import { flagNameOf, settingRows } from '../../src/peer/home/settings/table.ts';

/** Every variable that the peer or a command reads, except those of the shell (`PATH`, `HOME`). */
export const environmentVariables: Readonly<Record<string, string>> = {
  PEER_HOME: 'The state folder. Default: `~/.issue-mesh`.',
  PEER_MESH_KEY: 'The mesh key, 64 hex digits, instead of the one in the state folder.',
  PEER_API_TOKEN: 'The token of the [HTTP API](api.md), 16 characters or more, instead of the one in the state folder.',
  'GITHUB_TOKEN, GH_TOKEN':
    'For private repositories, pushes and pull requests. Agents never see it. Default: the login of `gh`.',
  'GITHUB_APP_ID, GITHUB_APP_PRIVATE_KEY_FILE':
    'A [GitHub App](github.md#as-a-github-app) to log in as, instead of a token: its id, and the absolute path of its private key.',
  GITHUB_WEBHOOK_SECRET: 'The secret of the [webhooks](github.md#webhooks) that `peer start --webhook` receives.',
  GITHUB_SERVER_URL: 'The web address of your GitHub Enterprise. Default: `https://github.com`.',
  GITHUB_API_URL: 'Its API, if that is elsewhere than usual.',
  GITEA_SERVER_URL: 'The web address of your [Gitea or Forgejo](gitea.md), which then takes the place of GitHub.',
  GITEA_TOKEN: 'Its access token. Agents never see it.',
  GIT_SSH_COMMAND: 'The command that git runs for ssh. Other settings for servers come from your git configuration.',
  ANTHROPIC_API_KEY: 'For the agents `anthropic` and `claude-code`.',
  ANTHROPIC_BASE_URL: 'Another server that speaks the Messages API. Default: `https://api.anthropic.com`.',
  ANTHROPIC_MODEL: 'The [model of that server](local-models.md), if it is not Claude.',
  ANTHROPIC_AUTH_TOKEN: 'For `claude-code`: the token of a gateway.',
  CLAUDE_CODE_OAUTH_TOKEN: 'The token of a Claude plan, from `claude setup-token`. Only Claude Code itself reads it.',
  CLAUDE_CODE_MAX_CONTEXT_TOKENS:
    'How much a [model of your own](local-models.md#the-model) can read, for `claude-code`.',
  CLAUDE_CODE_PATH: 'The `claude` program, if it is not on the `PATH`.',
  CLAUDE_CONFIG_DIR: 'Where Claude Code keeps your login. Default: `~/.claude`.',
  CODEX_API_KEY: 'An OpenAI key for the agent `codex`. It goes before the login of `codex`.',
  OPENAI_API_KEY: 'For the agent `codex`, if `codex` is not logged in.',
  OPENAI_BASE_URL:
    'Another server that speaks the Responses API, for these two keys. Default: `https://api.openai.com/v1`.',
  CODEX_PATH: 'The `codex` program, if it is not on the `PATH`.',
  CODEX_HOME: 'Where Codex keeps your login. Default: `~/.codex`.',
  LOG_LEVEL: 'How much the peer logs: `debug`, `info`, `warn`, `error` or `silent`. Default: `info`.',
  'HTTPS_PROXY, HTTP_PROXY, NO_PROXY': 'The proxy for internet access. Agents use it too.',
  'NODE_EXTRA_CA_CERTS, SSL_CERT_FILE': 'Certificates of your company. Agents get these and similar variables too.',
  'VIRTUAL_ENV, CONDA_PREFIX':
    'The Python environment that you started the peer in. The [setup](testing.md) then leaves out `pip install`.',
  'NPM_CONFIG_USERCONFIG, PIP_EXTRA_INDEX_URL, NETRC':
    'Your own registries. The [sandbox](sandbox.md) follows these and similar variables, and hides their passwords.',
  PEER_WATCHDOG: 'The peer sets it for itself while it [watches a new version](updating.md). Do not set it.',
  NO_COLOR: 'Set it to anything to switch colors off.',
};

const exitCodes: Readonly<Record<keyof typeof ExitCodes, string>> = {
  done: 'Done. With `--follow`, also if the tests fail and the result is a draft: `--json` then says `"verified": false`.',
  failed:
    'The work failed, or the command could not do what you asked. If a submission or a cancel is pending, the peer keeps trying.',
  usage: 'Wrong usage or configuration. Nothing was changed.',
  cancelled: 'The task that you followed was cancelled.',
  noPeer: 'No peer is running on this PC, or none was found.',
  interrupted: 'You pressed Ctrl-C while following a task. The task continues.',
};

const stateFolder: Readonly<Record<Exclude<keyof Home, 'folder'>, string>> = {
  identity: 'The private key of this peer. Never use it on two PCs.',
  mesh: 'The name, the key and the members of the mesh. Keep it as secret as a password. `mesh-*.json` is the same for another `PEER_MESH_KEY`.',
  name: 'The last `--name` given to this PC. A name in `config.json` wins over it.',
  config: 'Your settings.',
  lastOptions: 'The options of the last `peer start`, for the next one. `config.json` wins over them.',
  pauseMarker: 'Exists from `peer pause` to `peer resume`.',
  sandboxMarker:
    'Exists once the peer has had a [sandbox](sandbox.md#if-it-does-not-start). `--sandbox off` removes it.',
  log: 'The log of a peer that was started with `--background`.',
  apiToken: 'The token of the [HTTP API](api.md). Whoever has it can submit tasks. Delete it to get a new one.',
  signInSalt: 'Changes with `peer status --sign-out`. If you delete it, the first sign-ins work again.',
  sentNotifications: 'Which [notifications](service.md#notifications) you have got, so that none is repeated.',
  costs: 'What agents have cost, for a year. `peer cost` shows it.',
  legacyPulls: 'Written by older versions only: what people have merged, closed or dismissed. The store has that now.',
  idlePulls: 'Which open pull requests need nothing, so that a restart costs few requests. It may be deleted.',
  store:
    "The peer's votes and tasks. `store.writes` shows whether it is complete. `store.damaged-*` is one that could not be read.",
  mirrors: 'Copies of repositories. They may be deleted while no peer runs.',
  downloads:
    'The [built base](testing.md#the-next-task-is-warm) of each repository, and its working copies. It may be deleted.',
  workspaces: 'Clones of agents. `kept-*` folders hold unpublished work.',
  agentLogs: 'What agents printed, for 30 days and at most 1 GiB.',
  service: 'What `peer service install` made: the start script, and `environment` with the keys of the peer.',
  programs: 'The versions that `peer update` has added, and which one runs.',
  scratch: 'Temporary files.',
};

/** docs/configuration.md, generated from the settings and the tables above. */
export function configurationPage(): string {
  return `<!-- Written by \`npm run docs\` from the code. Do not edit. -->
# Configuration

*For people who look up a setting, a variable or an exit code.*

A flag wins over \`config.json\`, and \`config.json\` wins over the default. \`peer COMMAND --help\` explains the flags of a
command, with examples.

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
running peer reads it at its next start.

${table(['setting', 'flag', 'takes', 'meaning'], settingRows.map(describeSetting))}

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

If the store is missing, damaged or incomplete, the peer may have forgotten votes. It then joins as a new peer, with the
same name and in the same mesh, unless you have used \`peer remove\`: then [invite it again](troubleshooting.md). It cannot tell if you restored the whole folder from a backup. So before you start a
restored peer, delete its \`identity.key\`.
`;
}

function describeSetting([name, setting]: (typeof settingRows)[number]): readonly string[] {
  const flag = flagNameOf(setting);
  const defaultText = setting.default === undefined ? setting.ifUnset : code(JSON.stringify(setting.default));
  const meaning = defaultText === undefined ? setting.description : `${setting.description} Default: ${defaultText}.`;
  return [code(name), flag === undefined ? '' : code(flag), setting.type.expected, meaning];
}

function stateRows(): readonly (readonly string[])[] {
  const home = locateHome({});
  return Object.entries(stateFolder).map(([name, text]) => [code(basename(home[name as keyof Home])), text]);
}

const code = (text: string): string => `\`${text}\``;

const row = (cells: readonly string[]): string => `| ${cells.map((cell) => cell.replaceAll('|', '\\|')).join(' | ')} |`;
const table = (head: readonly string[], rows: readonly (readonly string[])[]): string =>
  [row(head), row(head.map(() => '---')), ...rows.map(row)].join('\n');
