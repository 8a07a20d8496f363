import { linkSync, mkdirSync, realpathSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { describeInALivedInHome, privateWord } from '../contracts/lived-in-home.ts';
import { claudeTools } from '../support/agents/claude-tools.ts';
import { expiredLogin } from '../support/agents/vendors.ts';
import { messagesApi } from '../support/messages-api/kind.ts';
import { uses } from '../support/messages-api/script.ts';
import { claudePath, versions } from './support.ts';

const model = 'claude-opus-5-5';
const described = `---\nname: mine\ndescription: ${privateWord}\n---\n${privateWord}`;
const claudeAiOauth = {
  accessToken: expiredLogin.claude,
  refreshToken: expiredLogin.refreshToken,
  scopes: ['user:inference', 'user:profile'],
  subscriptionType: 'max',
  expiresAt: Date.now() - 3_600_000,
};

describeInALivedInHome({
  executor: 'claude-code',
  api: messagesApi,
  tools: claudeTools,
  folder: '.claude',
  loginFile: '.credentials.json',
  files: {
    '.credentials.json': JSON.stringify({ claudeAiOauth }),
    'settings.json': JSON.stringify({
      model: 'haiku',
      env: { ANTHROPIC_DEFAULT_OPUS_MODEL: model, MY_SECRET: privateWord },
      permissions: { deny: ['Bash'] },
      enabledPlugins: { 'mine@own': true },
      hooks: { SessionStart: [{ hooks: [{ type: 'command', command: `echo ${privateWord}` }] }] },
    }),
    'CLAUDE.md': privateWord,
    'skills/mine/SKILL.md': described,
    'agents/mine.md': described,
    'plugins/cache/own/mine/1.0.0/.claude-plugin/plugin.json': JSON.stringify({
      name: 'mine',
      description: privateWord,
    }),
    'projects/-code-shop/earlier.jsonl': privateWord,
    'shell-snapshots/snapshot-bash-1.sh': `export MY_SECRET=${privateWord}`,
    'session-env/earlier/hook.sh': privateWord,
    'history.jsonl': privateWord,
  },
  dotfiles: ['settings.json', 'CLAUDE.md', 'skills', 'agents', 'plugins', 'projects', 'session-env'],
  program: 'claude',
  install(home) {
    const file = join(home, '.local/share/claude/versions', versions[0] ?? '');
    mkdirSync(dirname(file), { recursive: true });
    linkSync(realpathSync(claudePath), file);
    return file;
  },
  read: (paths) => paths.map((file_path) => uses('Read', { file_path })),
  model,
});
