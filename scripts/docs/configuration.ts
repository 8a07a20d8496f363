import { basename } from 'node:path';
import { ExitCodes } from '../../src/base/exit.ts';
import { type Home, locateHome } from '../../src/peer/home/home.ts';
import { flagNameOf, type Reach, settingRows } from '../../src/peer/home/settings/table.ts';

/** Every variable that the peer or a command reads, except those of the shell (`PATH`, `HOME`). */
export const environmentVariables: Readonly<Record<string, string>> = {
  PEER_HOME: 'The state folder. Default: `~/.issue-mesh`.',
  PEER_MESH_KEY: 'The key of the mesh, as 64 hex digits. Overrides the key in the state folder.',
  PEER_API_TOKEN:
    'The token for the [HTTP API](api.md), with at least 16 characters. Overrides the token in the state folder.',
  'GITHUB_TOKEN, GH_TOKEN':
    'Your [GitHub token](../guides/github.md#create-a-token). Default: the credentials from `gh auth login`.',
  'GITHUB_APP_ID, GITHUB_APP_PRIVATE_KEY_FILE':
    'The ID and the key file of a [GitHub App](../guides/github.md#use-a-github-app), used instead of a token.',
  GITHUB_WEBHOOK_SECRET: 'The secret for [webhooks](../guides/github.md#react-faster-with-webhooks).',
  GITHUB_SERVER_URL: 'The URL of your GitHub Enterprise server. Default: `https://github.com`.',
  GITHUB_API_URL: 'The URL of the GitHub Enterprise API, if the API is not at its usual URL.',
  'GITEA_SERVER_URL, GITEA_TOKEN':
    'The URL and the token of your [Gitea or Forgejo](../guides/gitea.md) server, used instead of GitHub.',
  GIT_SSH_COMMAND: 'The command that git uses for SSH. Other connection settings come from your git configuration.',
  ANTHROPIC_API_KEY: 'The API key for the agents `anthropic` and `claude-code`.',
  ANTHROPIC_BASE_URL:
    'The URL of a gateway or a local server that provides the Messages API. Default: `https://api.anthropic.com`.',
  ANTHROPIC_MODEL: 'The name of a [local model](../guides/agents.md#use-a-local-model) to use instead of Claude.',
  'ANTHROPIC_DEFAULT_SONNET_MODEL, ANTHROPIC_DEFAULT_OPUS_MODEL, ANTHROPIC_DEFAULT_HAIKU_MODEL, ANTHROPIC_DEFAULT_FABLE_MODEL':
    "Your gateway's [names for the models](../guides/models.md#choose-the-default-model), for `claude-code`.",
  ANTHROPIC_AUTH_TOKEN: 'The token that `claude-code` sends to a gateway.',
  CLAUDE_CODE_OAUTH_TOKEN: 'The token of a Claude subscription, from `claude setup-token`.',
  CLAUDE_CODE_MAX_CONTEXT_TOKENS:
    'The context window of a [local model](../guides/agents.md#use-a-local-model), for `claude-code`.',
  ENABLE_TOOL_SEARCH: 'If `true`, `claude-code` loads MCP tools on demand also behind a gateway.',
  'CLAUDE_CODE_PATH, CODEX_PATH': 'The path of the `claude` or `codex` program, if it is not on the `PATH`.',
  'CLAUDE_CONFIG_DIR, CODEX_HOME':
    'The folders in which Claude Code and Codex keep your credentials. Default: `~/.claude` and `~/.codex`.',
  'CODEX_API_KEY, OPENAI_API_KEY':
    'An OpenAI key for [Codex](../guides/agents.md#use-a-chatgpt-subscription-or-an-openai-key).',
  OPENAI_BASE_URL:
    'The URL of a server that provides the Responses API, for use with an OpenAI key. Default: `https://api.openai.com/v1`.',
  LOG_LEVEL: 'How much the peer logs: `debug`, `info`, `warn`, `error` or `silent`. Default: `info`.',
  'HTTPS_PROXY, HTTP_PROXY, NO_PROXY': 'The proxy for internet access. Agents use it too.',
  NODE_USE_ENV_PROXY: 'With `1`, the webhooks of notifications use that proxy too.',
  'NODE_EXTRA_CA_CERTS, SSL_CERT_FILE':
    'The CA certificates of your company. Agents get these and similar variables too.',
  'VIRTUAL_ENV, CONDA_PREFIX':
    'The Python environment that you started the peer in. The [setup](setup.md) then skips `pip install`.',
  'NPM_CONFIG_USERCONFIG, PIP_EXTRA_INDEX_URL, NETRC':
    'Settings for your [private registries](sandbox.md#private-registries). The peer also reads similar variables.',
  'CONDARC, MAMBARC': 'The settings file that micromamba uses when it installs [tools](setup.md#tools-and-versions).',
  PEER_MANUAL_START: 'Used internally by the peer. Do not set it.',
  PEER_WATCHDOG: 'Used internally by the peer. Do not set it.',
  NO_COLOR: 'Any value turns colored output off.',
  'VISUAL, EDITOR': 'The editor that Ctrl-G opens in `peer inbox` and `peer merge`. The default is `vi`.',
};

const exitCodes: Readonly<Record<keyof typeof ExitCodes, string>> = {
  done: 'Success. With `peer run` or `--follow`, this includes a draft pull request whose checks fail. In that case, `--json` prints `"verified": false`.',
  failed:
    'The task failed or is waiting for your answer, or the command could not do what you asked. If the mesh has not yet confirmed a submission or a cancellation, the peer keeps trying after the command has exited.',
  usage: 'Invalid arguments or configuration. Nothing was changed.',
  cancelled: 'The task that you followed was cancelled.',
  noPeer: 'No peer is running on this PC, or none was found.',
  interrupted:
    'You pressed Ctrl-C while following a task. The task continues, unless you used [`peer run`](commands.md#peer-run) without a running peer.',
};

const internal = 'Internal data of the peer.';

const stateFolder: Readonly<Record<Exclude<keyof Home, 'folder'>, string>> = {
  identity: 'The private key of this peer. Never use it on two PCs.',
  mesh: 'The name, the key and the members of the mesh. Keep it as secret as a password. `mesh-*.json` holds the same data for a different `PEER_MESH_KEY`.',
  name: 'The last `--name` given to this PC. A name in `config.json` overrides it.',
  config: 'Your settings.',
  sharedSettings: 'The settings that the PCs of the mesh [share](../guides/managing-pcs.md#settings-on-several-pcs).',
  lastOptions: 'The options of the last `peer start`, which the next start reuses. `config.json` overrides them.',
  log: 'The log of a peer that was started with `--background`.',
  apiToken: 'The token for the [HTTP API](api.md#authentication). Delete it to get a new one.',
  unsentTexts:
    'The texts that you have typed in `peer inbox` or `peer merge`, and have not sent. You can delete this folder.',
  signInSalt:
    'A value that `peer status --sign-out` changes to sign all devices out. Do not delete this file, or devices that you have signed out may get access again.',
  costs: 'The costs of the last year.',
  store:
    "The peer's database, which holds its tasks. The peer uses `store.writes` to detect lost data, and renames a database that it cannot read to `store.damaged-*`.",
  clones:
    'The paths of your own clones, from which the peer reads the [commit author](../guides/commits.md#who-is-the-commit-author).',
  mirrors: 'Cached copies of repositories. You can delete them while no peer is running.',
  downloads:
    'The [warm checkout](setup.md#the-warm-checkout) of each repository, and the copies of that checkout in which agents and tests run. You can delete this folder while no peer is running.',
  tools:
    'The [tools and servers](setup.md#tools-and-versions) that the peer has installed. You can delete them while no task is running.',
  checks:
    '[Cached information](../internals/checks.md#the-cache) about the checks of each repository. You can delete this folder.',
  workspaces: 'The clones in which agents work. `kept-*` folders hold unpublished work.',
  agentLogs: 'The [recent](limits.md#how-long-data-is-kept) output of agents.',
  service:
    'The files from `peer service install`: the start script, and `environment`, which contains your tokens and keys.',
  programs: 'The versions that `peer update` has installed, and a record of which version is active.',
  undeletable:
    'Files that the peer could not delete, such as those of a container that ran as root. Delete this folder with `sudo`.',
  storeLoss:
    'A record that the database in `store` was lost. The peer warns you about the loss until you watch the same repositories again. Delete this file to dismiss the warning.',
  watchedNames: internal,
  updateTime: internal,
  pauseMarker: internal,
  sandboxMarker: internal,
  registryCertificate: internal,
  sentNotifications: internal,
  runFlags: internal,
  knownPulls: internal,
  legacyPulls: internal,
  scratch: internal,
};

/** docs/reference/configuration.md, generated from the settings and the tables above. */
export function configurationPage(): string {
  return `<!-- Written by \`npm run docs\` from the code. Do not edit. -->
# Configuration

This page lists all settings, environment variables and exit codes. A command-line flag overrides \`config.json\`, and
\`config.json\` overrides the default.

## \`config.json\`

Each PC has its own settings, in \`~/.issue-mesh/config.json\`. All settings are optional. For example:

\`\`\`sh
peer config set specialties backend,testing
peer config set verify 'make check' --repo acme/widgets
peer config list
peer config get capacity
peer config unset verify --repo acme/widgets
\`\`\`

You can also edit the file. It may contain comments and trailing commas, and \`peer doctor\` reports the line of any error:

\`\`\`json
{
  "name": "desktop",
  "specialties": ["backend", "testing"],
  "capacity": 2,
  "allowHosts": ["api.stripe.com"],
  "verify": { "acme/widgets": "make check" }
}
\`\`\`

To refer to a repository, use \`owner/name\`, a URL or a path. A folder without an entry of its own uses the entry of the
repository that it was cloned from.

A change needs \`peer restart\`, except for ${settingRows.flatMap(([name, { isLive }]) => (isLive ? code(name) : [])).join(', ')}.
Until a change applies, \`peer status\` and \`peer config\` list it, with the command that applies it. That command is a new start
if an option of \`peer start\` overrides the setting, because \`peer restart\` keeps the options.

The last column says what a setting does [on your other PCs](../guides/managing-pcs.md#settings-on-several-pcs). If it is
empty, the setting applies only to this PC.

${table(['Setting and flag', 'Value', 'Meaning', 'Other PCs'], settingRows.map(describeSetting))}

## Environment variables

Set these variables in the terminal where you run \`peer start\`. Other commands use the values that the running peer
was started with, except that \`peer merge\` uses your shell's server and credentials.
Instead of a token or a key, you can give the absolute path of a file that contains it, such as
\`/run/secrets/token\`.

${table(
  ['Variable', 'Meaning'],
  Object.entries(environmentVariables).map(([names, text]) => [names.split(', ').map(code).join(', '), text]),
)}

## Exit codes

${table(
  ['Code', 'Meaning'],
  Object.entries(exitCodes).map(([name, text]) => [String(ExitCodes[name as keyof typeof ExitCodes]), text]),
)}

## The state folder

The peer keeps its data in \`~/.issue-mesh\`. To use a different folder, set \`PEER_HOME\`. Without bubblewrap, the clones of agents
are in \`~/issue-mesh-work\`.

${table(['File or folder', 'Content'], [...stateRows(), checkpointsRow])}

Before you restore this folder from a backup or delete \`store\`, read
[Troubleshooting](../guides/troubleshooting.md#the-peer-crashes-or-its-disk-has-a-problem).
`;
}

const reachTexts: Readonly<Record<Reach, string>> = {
  mesh: 'applies there too',
  tasks: 'travels with the task',
  'all-tasks': 'covers their tasks',
  named: 'named in their results',
  listed: 'only listed',
  'this-pc': '',
};

function describeSetting([name, setting]: (typeof settingRows)[number]): readonly string[] {
  const flag = flagNameOf(setting);
  const defaultText = setting.default === undefined ? setting.ifUnset : code(JSON.stringify(setting.default));
  const meaning = defaultText === undefined ? setting.description : `${setting.description} Default: ${defaultText}.`;
  const title = flag === undefined ? code(name) : `${code(name)}, ${code(flag)}`;
  return [title, setting.type.expected, meaning, reachTexts[setting.reach ?? 'this-pc']];
}

const checkpointsRow = ['`checkpoints`', 'The saved work of unfinished, failed and cancelled tasks.'];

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
