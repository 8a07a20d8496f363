import { expect, it } from 'vitest';
import type { ChosenAgent, ChosenAgents } from '../../src/agents/executors/choose.ts';
import { overviewText, readyText, type StartupOverview } from '../../src/daemon/startup/ready.ts';
import { ForgeError } from '../../src/forge/errors.ts';
import { forgeAddress } from '../../src/forge/http/address.ts';

const about = 'Claude Code 2.1.356, with ANTHROPIC_API_KEY';
const claude = {
  executor: { name: 'claude-code' },
  description: about,
  choiceReason: 'chosen automatically',
} as ChosenAgent;
const agents: ChosenAgents = { agents: [claude], unavailable: [] };
const none: StartupOverview['agents'] = {
  reason: 'no agent to run',
  fixes: ['give `peer start` a --command CMD', 'install Claude Code', 'set ANTHROPIC_API_KEY'],
  isFatal: false,
};
const joinCode = `im1-${'g'.repeat(63)}`;
const forge = forgeAddress({});
const valid = { type: 'valid', login: 'octocat' } as const;

it('the first start prints the agent and the login that it found, the next command, and how to add a PC', () => {
  const ready = readyText({
    name: 'laptop',
    mesh: 'home',
    addresses: () => ['/ip4/10.0.0.7/tcp/4001/p2p/x', '/ip6/x'],
  });
  expect(ready).toBe('ready: laptop in the mesh home, on 10.0.0.7:4001');
  expect(overviewText({ agents, login: valid, forge, api: null, firstStart: { joinCode } }, 80).split('\n')).toEqual([
    '  agent     claude-code: Claude Code 2.1.356, with ANTHROPIC_API_KEY',
    '  GitHub    logged in as octocat',
    '  stop      Ctrl-C; to run it without this terminal: peer start --background',
    '  next      in another terminal: peer submit 7 --repo OWNER/NAME',
    '  more PCs  install issue-mesh on the other PC, and run:',
    `  peer join ${joinCode}`,
    '  peer start',
  ]);
});

it('a start without an agent and a login says in a few short lines how to get both', () => {
  const lines = overviewText(
    { agents: none, login: { type: 'none' }, forge, api: null, firstStart: { joinCode } },
    80,
  ).split('\n');
  expect(lines.join(' ').replaceAll(/ +/g, ' ')).toMatch(
    /agent none, .* install Claude Code.* GitHub no credentials, so this PC cannot open pull requests: set GITHUB_TOKEN or/,
  );
  expect(lines.join(' ')).not.toContain('peer submit');
  expect(lines.length).toBeLessThan(10);
  expect(Math.max(...lines.map(({ length }) => length))).toBeLessThanOrEqual(80);
});

it('the next command works without a login to GitHub', () => {
  const text = overviewText({ agents, login: { type: 'none' }, forge, api: null, firstStart: { joinCode } }, 200);
  expect(text).toContain("peer submit --prompt 'What to do' --repo ./my-repository");
});

it('a later start prints only the agent and the login, or why GitHub cannot be used', () => {
  const text = (login: StartupOverview['login']): string =>
    overviewText({ agents, login, forge, api: null, firstStart: null }, null);
  expect(text(valid)).toBe(
    '  agent     claude-code: Claude Code 2.1.356, with ANTHROPIC_API_KEY\n  GitHub    logged in as octocat',
  );
  expect(text(null)).toMatch(/GitHub +has not responded yet$/);
  const error = new ForgeError('network', 'GitHub cannot be reached', 'check the network', null);
  expect(text({ type: 'refused', error })).toMatch(/GitHub +GitHub cannot be reached: check the network$/);
});

it('several agents are listed in the order in which they are used, and those that cannot run with the fix', () => {
  const key = { executor: { name: 'anthropic' }, choiceReason: 'as asked' } as ChosenAgent;
  const missing = { reason: 'command: no command: give `peer start` a --command CMD', fixes: [], isFatal: true };
  const several = { agents: [claude, key], unavailable: [missing] } as const;
  const text = overviewText({ agents: several, login: valid, forge, api: null, firstStart: null }, null);
  expect(text.split('\n').slice(0, 3)).toEqual([
    '  agent     claude-code: Claude Code 2.1.356, with ANTHROPIC_API_KEY',
    '  then      anthropic',
    '  missing   command: no command: give `peer start` a --command CMD',
  ]);
});

it('a rejected token is reported with what this PC cannot do, and the fix', () => {
  const error = new ForgeError('unauthorized', 'GitHub refused the token (401)', 'renew GITHUB_TOKEN', 401);
  const text = overviewText({ agents, login: { type: 'refused', error }, forge, api: null, firstStart: null }, 200);
  expect(text).toContain('cannot open pull requests, because GitHub refused the token (401): renew GITHUB_TOKEN');
});

it('the join code is not written into a log file', () => {
  const text = overviewText({ agents, login: valid, forge, api: null, firstStart: { joinCode: null } }, null);
  expect(text).toMatch(/more PCs +run `peer invite` here, then `peer join CODE` on the other PC$/);
});
