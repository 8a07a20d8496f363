/**
 * The facts about each kind of agent that the lower layers need, such as the settings, git and the web page. They are
 * plain data, so reading them loads no agent's code. An agent's descriptor in `src/agents/executors/` adds that code.
 */
export interface AgentProfile {
  /** The value of `--executor`. */
  readonly name: string;
  /** Set if the agent is the user's `--command`. Such an agent need not report its cost. */
  readonly runsCommand?: true;
  /** Set if the agent's system prompt has the standing rules, which then survive a compaction. */
  readonly keepsStandingRules?: true;
  /** The environment variables that configure the agent. A service saves them. */
  readonly variables?: Readonly<Record<string, VariableKind>>;
  /** What to do if the API rejects a login, for each of the agent's `CredentialKinds`. */
  readonly loginHints?: Readonly<Record<string, LoginHint>>;
  /** The co-author that the agent adds to its commits. */
  readonly coAuthor?: { readonly name: string; readonly email: string };
  readonly cli?: CliProfile;
}

/** Says how `normalizeEnv` cleans up a value. A `verbatim` value is left as it is. */
export type VariableKind = 'token' | 'url' | 'path' | 'text' | 'verbatim';

export type LoginHint = { readonly label: string } & (
  | { readonly set: string }
  | { readonly run: string; readonly andType?: string }
);

/** An agent's CLI that people also use in their own terminal. */
export interface CliProfile {
  readonly displayName: string;
  readonly program: string;
  /** The name of the CLI's config folder, in the user's home and in a repository. */
  readonly configFolder: string;
  /** The variable that moves the user's config folder. */
  readonly configFolderVariable: string;
  /** This file and the next two are in the user's config folder. */
  readonly credentialsFile: string;
  readonly instructionsFile: string;
  readonly mcpServersFile: string;
  /** Set if `mcpServersFile` is in the user's home, unless the variable has moved the config folder. */
  readonly isMcpServersFileInHome?: true;
}

export const anthropicProfile = {
  name: 'anthropic',
  variables: {
    ANTHROPIC_API_KEY: 'token',
    ANTHROPIC_BASE_URL: 'url',
    ANTHROPIC_MODEL: 'text',
    ANTHROPIC_WORKSPACE_ID: 'text',
  },
  loginHints: { 'api-key': { label: 'API key', set: 'a valid ANTHROPIC_API_KEY' } },
  coAuthor: { name: 'Claude', email: 'noreply@anthropic.com' },
} as const satisfies AgentProfile;

export const modelNameVariableOf = (family: string): string => `ANTHROPIC_DEFAULT_${family.toUpperCase()}_MODEL`;

/** With these variables, users tell Claude Code their gateway's names for its models, and what those models can do. */
export const modelNameVariables: readonly string[] = [
  ...['opus', 'sonnet', 'haiku', 'fable']
    .map(modelNameVariableOf)
    .flatMap((name) => [name, `${name}_SUPPORTED_CAPABILITIES`]),
  'ANTHROPIC_SMALL_FAST_MODEL',
];

export const claudeCodeProfile = {
  name: 'claude-code',
  keepsStandingRules: true,
  variables: {
    ...anthropicProfile.variables,
    ANTHROPIC_AUTH_TOKEN: 'token',
    ...Object.fromEntries(modelNameVariables.map((name) => [name, 'verbatim'] as const)),
    // Only Claude Code may read a subscription's token.
    CLAUDE_CODE_OAUTH_TOKEN: 'verbatim',
    CLAUDE_CODE_PATH: 'path',
    CLAUDE_CONFIG_DIR: 'verbatim',
    CLAUDE_CODE_MAX_CONTEXT_TOKENS: 'verbatim',
    ENABLE_TOOL_SEARCH: 'verbatim',
  },
  loginHints: {
    ...anthropicProfile.loginHints,
    'auth-token': { label: 'API token', set: 'a valid ANTHROPIC_AUTH_TOKEN' },
    'oauth-token': { label: 'Claude Code token', set: 'a new CLAUDE_CODE_OAUTH_TOKEN from `claude setup-token`' },
    plan: { label: 'Claude Code login', run: 'claude', andType: '/login' },
  },
  coAuthor: anthropicProfile.coAuthor,
  cli: {
    displayName: 'Claude Code',
    program: 'claude',
    configFolder: '.claude',
    configFolderVariable: 'CLAUDE_CONFIG_DIR',
    credentialsFile: '.credentials.json',
    instructionsFile: 'CLAUDE.md',
    mcpServersFile: '.claude.json',
    isMcpServersFileInHome: true,
  },
} as const satisfies AgentProfile;

export const codexProfile = {
  name: 'codex',
  keepsStandingRules: true,
  variables: {
    CODEX_API_KEY: 'token',
    CODEX_PATH: 'path',
    CODEX_HOME: 'verbatim',
    OPENAI_API_KEY: 'token',
    OPENAI_BASE_URL: 'url',
  },
  loginHints: {
    'openai-key': { label: 'OpenAI key', set: 'a valid CODEX_API_KEY' },
    'codex-login': { label: 'Codex login', run: 'codex login' },
  },
  coAuthor: { name: 'Codex', email: 'noreply@openai.com' },
  cli: {
    displayName: 'Codex',
    program: 'codex',
    configFolder: '.codex',
    configFolderVariable: 'CODEX_HOME',
    credentialsFile: 'auth.json',
    instructionsFile: 'AGENTS.md',
    mcpServersFile: 'config.toml',
  },
} as const satisfies AgentProfile;

export const commandProfile = { name: 'command', runsCommand: true } as const satisfies AgentProfile;
export const acpProfile = { name: 'acp', runsCommand: true } as const satisfies AgentProfile;

const profiles = [claudeCodeProfile, anthropicProfile, codexProfile, commandProfile, acpProfile];

export type AgentName = (typeof profiles)[number]['name'];
export const AgentNames: readonly AgentName[] = profiles.map(({ name }) => name);
export const agentProfiles: readonly AgentProfile[] = profiles;

/** Another PC may name an agent that this version does not know. */
export const findAgentProfile = (name: string | null | undefined): AgentProfile | undefined =>
  agentProfiles.find((profile) => profile.name === name);

export const runsCommand = (name: string | null | undefined): boolean => findAgentProfile(name)?.runsCommand === true;

export const cliProfiles: readonly CliProfile[] = agentProfiles.flatMap(({ cli }) => cli ?? []);

/** As in `Claude Code or Codex`. */
export const formatCliNames = (conjunction: 'and' | 'or'): string =>
  cliProfiles.map(({ displayName }) => displayName).join(` ${conjunction} `);

export const agentVariables: ReadonlyMap<string, VariableKind> = new Map(
  agentProfiles.flatMap(({ variables = {} }) => Object.entries(variables)),
);

export const loginHints: ReadonlyMap<string, LoginHint> = new Map(
  agentProfiles.flatMap((profile) => Object.entries(profile.loginHints ?? {})),
);
