import { execFileSync } from 'node:child_process';
import { globSync, mkdirSync, symlinkSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, inject } from 'vitest';
import { describeInALivedInHome, privateWord } from '../contracts/lived-in-home.ts';
import { codexTools } from '../support/agents/codex-tools.ts';
import { expiredLogin, loginText } from '../support/agents/vendors.ts';
import { responsesApi } from '../support/responses-api/server.ts';
import { versions } from './support.ts';

const [newest = ''] = versions;
const model = 'gpt-6.2-sol';

describeInALivedInHome({
  executor: 'codex',
  api: responsesApi,
  tools: codexTools,
  folder: '.codex',
  loginFile: 'auth.json',
  files: {
    'auth.json': loginText(expiredLogin.chatGpt, expiredLogin.refreshToken),
    'config.toml': [
      `model = "${model}"`,
      'model_reasoning_effort = "high"',
      `developer_instructions = "${privateWord}"`,
      '[plugins."mine@own"]\nenabled = true',
      `[mcp_servers.notes]\ncommand = "notes"\nenv = { TOKEN = "${privateWord}" }`,
    ].join('\n'),
    'AGENTS.md': privateWord,
    'skills/mine/SKILL.md': `---\nname: mine\ndescription: ${privateWord}\n---\n${privateWord}`,
    'plugins/cache/own/mine/local/.codex-plugin/plugin.json': JSON.stringify({
      name: 'mine',
      description: privateWord,
    }),
    'sessions/2026/12/01/rollout-earlier.jsonl': privateWord,
    'history.jsonl': privateWord,
  },
  dotfiles: ['config.toml', 'AGENTS.md', 'skills', 'plugins'],
  program: 'codex',
  /** The npm package for this system has the same bundle that the installer unpacks. */
  install(home) {
    const modules = dirname(dirname(inject('codexPaths')[newest] ?? ''));
    const [bundle = ''] = globSync(join(modules, '@openai/codex-*/vendor/*'));
    const standalone = join(home, '.codex/packages/standalone');
    mkdirSync(join(standalone, 'releases'), { recursive: true });
    execFileSync('cp', ['-al', bundle, join(standalone, 'releases', newest)]);
    symlinkSync(join(standalone, 'releases', newest), join(standalone, 'current'));
    return join(standalone, 'current/bin/codex');
  },
  model,
  checkCall({ body }) {
    expect(body).toMatchObject({ reasoning: { effort: 'high' } });
    expect(JSON.stringify(body)).toMatch(/rg is \S+\/codex-path\/rg: ripgrep/);
  },
});
