import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { readCatalogue } from '../../../src/agents/specialists/catalogue.ts';
import { missingSpecialistWarning } from '../../../src/daemon/checks/start-checks.ts';
import { specialistFile, writeFiles } from '../../agents/specialists/files.ts';
import { CliWorld } from '../world.ts';

interface Agent {
  readonly name: string;
  readonly origin: string;
  readonly path: string | null;
  readonly overriddenBy: string | null;
}
interface Said {
  readonly agents: readonly Agent[];
  readonly problems: readonly object[];
}

const agentsOf = (world: CliWorld): Said => JSON.parse(world.stdout.join('\n')) as Said;
const own = (world: CliWorld, files: Readonly<Record<string, string>>): void =>
  writeFiles(join(world.home, 'agents'), files);

function checkout(world: CliWorld, files: Readonly<Record<string, string>>): string {
  const folder = join(world.folder, 'checkout');
  writeFiles(join(folder, '.claude', 'agents'), files);
  execFileSync('git', ['init', '--quiet', folder]);
  mkdirSync(join(folder, 'src'));
  return folder;
}

describe('peer agents', () => {
  it('lists the built-in specialists, and does not create the state folder', async () => {
    using world = new CliWorld();
    expect(await world.run(['agents'])).toBe(0);
    expect(world.stdout.join('\n').split('\n')).toEqual([
      expect.stringMatching(/NAME +MODEL +TOOLS +FROM +DESCRIPTION/),
      expect.stringMatching(/^backend +default +all +built in +\S/),
      expect.stringMatching(/^devops +default /),
      expect.stringMatching(/^frontend +claude-haiku-5-5 if billed /),
      expect.stringMatching(/^general +default /),
      expect.stringMatching(/^testing +default /),
    ]);
    expect(world.stderr).toEqual([]);
    expect(existsSync(world.home)).toBe(false);
  });

  it('shows that the repository’s specialists override the user’s, and the user’s the built-in ones', async () => {
    using world = new CliWorld();
    own(world, { 'b.md': specialistFile('backend'), 'm.md': specialistFile('mobile') });
    const repo = checkout(world, { 'b.md': specialistFile('backend') });
    const mine = join(world.home, 'agents', 'b.md');
    for (const args of [
      ['--repo', repo],
      ['--repo', join(repo, 'src')],
      ['--repo', 'checkout'],
    ]) {
      world.stdout.length = 0;
      expect(await world.run(['agents', '--json', ...args])).toBe(0);
      const { agents, problems } = agentsOf(world);
      expect(problems).toEqual([]);
      expect(agents.map(({ name }) => name)).toEqual([
        ...['backend', 'backend', 'backend', 'devops', 'frontend', 'general', 'mobile', 'testing'],
      ]);
      const theirs = '.claude/agents/b.md';
      expect(agents.slice(0, 3)).toMatchObject([
        { origin: 'repository', path: theirs, overriddenBy: null },
        { origin: 'built-in', path: null, overriddenBy: theirs },
        { origin: 'home', path: mine, overriddenBy: theirs },
      ]);
    }
    world.stdout.length = 0;
    await world.run(['agents', '--repo', repo]);
    expect(world.stdout.join('\n')).toMatch(/^\(backend\) .* built in .*overridden by \.claude\/agents\/b\.md$/m);
  });

  it('includes the specialists of the checkout that it runs in', async () => {
    using world = new CliWorld();
    execFileSync('git', ['init', '--quiet', world.folder]);
    writeFiles(join(world.folder, '.claude', 'agents'), { 'm.md': specialistFile('mobile') });
    await world.run(['agents', '--json']);
    expect(agentsOf(world).agents).toContainEqual(expect.objectContaining({ name: 'mobile', origin: 'repository' }));
  });

  it('lists the valid specialists, reports each bad file in one line, and ends with 2', async () => {
    using world = new CliWorld();
    own(world, { 'bad.md': '---\nname: bad\ntools: 7\n---\n', 'good.md': specialistFile('good') });
    const repo = checkout(world, { 'worse\u001b[2J.md': '---\nnothing\n' });
    expect(await world.run(['agents', '--json', '--repo', repo])).toBe(2);
    expect(agentsOf(world).agents).toContainEqual(expect.objectContaining({ name: 'good' }));
    expect(agentsOf(world).problems).toMatchObject([
      { line: 3 },
      { line: 1, path: '.claude/agents/worse\u001b[2J.md' },
    ]);
    expect(world.stderr).toEqual([
      `peer: ${join(world.home, 'agents', 'bad.md')}:3: tools: names expected, separated by commas or as a list: Read, Grep`,
      'peer: .claude/agents/worse.md:1: the front matter is not closed: a line --- must end it',
    ]);
  });

  it('rejects a --repo that is not in a git checkout', async () => {
    using world = new CliWorld();
    for (const repo of [world.folder, join(world.folder, 'missing'), '.']) {
      world.stderr.length = 0;
      expect(await world.run(['agents', '--repo', repo])).toBe(2);
      expect(world.stderr).toEqual([expect.stringMatching(/^peer: --repo: .* is not in a git checkout/)]);
    }
  });
});

describe('an unknown tool or model in the file of a specialist', () => {
  const doubtful = 'tools: Read, Bahs\nmodel: sonet\n';

  it('is a warning with its file and line, not an error', async () => {
    using world = new CliWorld();
    own(world, { 'm.md': specialistFile('mobile', 'x', doubtful) });
    const repo = checkout(world, { 'o.md': specialistFile('other', 'x', 'tools: bash, Fly\n') });
    expect(await world.run(['agents', '--json', '--repo', repo])).toBe(0);
    const mine = join(world.home, 'agents', 'm.md');
    expect(world.stderr).toEqual([
      `peer: warning: ${mine}:4: tools: unknown tool Bahs is ignored`,
      expect.stringMatching(/^peer: warning: .*m\.md:5: model: unknown model sonet: expected sonnet, opus, haiku, /),
      'peer: warning: .claude/agents/o.md:4: tools: unknown tool Fly is ignored',
    ]);
    expect(agentsOf(world)).toMatchObject({
      problems: [],
      warnings: [{ path: mine, line: 4 }, { line: 5 }, { line: 4 }],
    });
  });

  it('is a warning of `peer doctor`, too', async () => {
    using world = new CliWorld();
    own(world, { 'm.md': specialistFile('mobile', 'x', doubtful) });
    expect(await world.run(['doctor'])).toBe(0);
    expect(world.stdout.join('\n')).toMatch(
      /^ok +specialists +5 built in, 1 of your own\n! +specialists +.*m\.md:4: tools: unknown tool Bahs .*\n! +specialists +.*:5: /m,
    );
  });
});

describe('a malformed specialist in the state folder', () => {
  const bad = { 'bad.md': '---\nname: bad\ndescription: x\ntools: 7\n---\n' };

  it('keeps a peer from starting, before it creates a mesh', async () => {
    using world = new CliWorld();
    own(world, bad);
    expect(await world.run(['start', '--no-mdns'])).toBe(2);
    expect(world.stderr).toEqual([expect.stringMatching(/^peer: .*agents\/bad\.md:4: tools: .*: fix or remove/)]);
    expect(existsSync(join(world.home, 'mesh.json'))).toBe(false);
  });
});

it('specialties without a specialist are reported in one line', async () => {
  using world = new CliWorld();
  const catalogue = await readCatalogue(world.home);
  expect(missingSpecialistWarning(['backnd', 'backend', 'rust'], catalogue)).toMatch(
    /^none for backnd, rust \(did you mean backend\?\): /,
  );
  expect(missingSpecialistWarning(['backend', 'general', 'gpu'], catalogue)).toBeNull();
});

describe('peer doctor', () => {
  it('counts the specialists, and warns of a specialty without one', async () => {
    using world = new CliWorld();
    own(world, { 'mobile.md': specialistFile('mobile') });
    const config = join(world.home, 'config.json');
    writeFileSync(config, '{"specialties":["backend","mobile"]}');
    expect(await world.run(['doctor'])).toBe(0);
    expect(world.stdout.join('\n')).toMatch(/^ok +specialists +5 built in, 1 of your own$/m);
    writeFileSync(config, '{"specialties":["bakcend"]}');
    expect(await world.run(['doctor'])).toBe(0);
    expect(world.stdout.join('\n')).toMatch(
      /^! +specialists +none for bakcend \(did you mean backend\?\): its tasks get the instructions of `general`/m,
    );
  });
});
