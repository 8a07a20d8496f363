import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it, vi } from 'vitest';
import type { Check } from '../../../src/daemon/checks/finding.ts';
import { stderrWriter } from '../../../src/daemon/log/stderr-writer.ts';
import { standIn } from '../../agents/executors/claude-code/support.ts';
import { CliWorld } from '../../cli/world.ts';

const files: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  'a wrong address': { 'config.json': '{ "peers": ["127.0.0.1;4001"] }' },
  'an impossible address': { 'config.json': '{ "peers": ["/ip4/999.0.0.1/tcp/1"] }' },
  'a setting with a typo': { 'config.json': '{ "capcity": 2 }' },
  'a missing program': { 'config.json': '{ "command": "no-such-agent" }' },
  'an agent without its command': { 'config.json': '{ "executor": "command" }' },
  'an agent without a key': { 'config.json': '{ "executor": "anthropic" }' },
  'a webhook without a secret': { 'config.json': '{ "webhook": 8081 }' },
  'a damaged mesh': { 'mesh.json': '{}' },
  'a damaged identity': { 'identity.key': 'x' },
  'an unclear specialist': { 'agents/a.md': '---\nname: a\ntools: 5\n---\nx' },
  'options of the last start that do not work now': { 'last-options.json': '[["--executor", "anthropic"]]' },
};
const variables: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  'an address of GitHub that is none': { GITHUB_SERVER_URL: 'git hub' },
  'a mesh key that was cut': { PEER_MESH_KEY: 'abc' },
};

it('a start logs only a few of the warnings about a collection of specialists', async () => {
  using world = new CliWorld();
  mkdirSync(join(world.home, 'agents'), { recursive: true });
  for (const name of ['a', 'b', 'c', 'd', 'e']) writeFileSync(join(world.home, 'agents', `${name}.md`), '# A document');
  const lines: string[] = [];
  const write = vi.spyOn(stderrWriter(), 'write').mockImplementation((text) => void lines.push(text));
  expect(await world.run(['start', '--check'])).toBe(0);
  write.mockRestore();
  const told = lines.filter((line) => line.includes('specialties'));
  expect(told).toHaveLength(4);
  expect(told.at(-1)).toContain('2 more warnings: `peer doctor` lists them');
});

it('a start first warns of a specialty that may be mistyped, however many warnings there are about files', async () => {
  using world = new CliWorld();
  mkdirSync(join(world.home, 'agents'), { recursive: true });
  for (const name of ['a', 'b', 'c', 'd']) writeFileSync(join(world.home, 'agents', `${name}.md`), '# A document');
  writeFileSync(join(world.home, 'config.json'), '{ "verify": { "a": "x", "b": "x", "c": "x", "d": "x" } }');
  const lines: string[] = [];
  const write = vi.spyOn(stderrWriter(), 'write').mockImplementation((text) => void lines.push(text));
  expect(await world.run(['start', '--check', '--specialties', 'backnd'])).toBe(0);
  write.mockRestore();
  expect(lines.filter((line) => line.includes('more warnings'))).toHaveLength(2);
  expect(lines[0]).toContain('none for backnd (did you mean backend?)');
});

it("warns if an API key takes the place of a subscription's token", async () => {
  using world = new CliWorld();
  mkdirSync(world.home, { recursive: true });
  const env = {
    CLAUDE_CODE_PATH: standIn(world.home),
    ANTHROPIC_API_KEY: 'sk-ant-billed',
    CLAUDE_CODE_OAUTH_TOKEN: 'sk-ant-oat01-unused',
  };
  await world.run(['doctor'], env);
  expect(world.stdout.join('\n')).toMatch(/^! .*CLAUDE_CODE_OAUTH_TOKEN is not used.*remove ANTHROPIC_API_KEY/m);
});

describe('`peer doctor`, `peer start --check` and `peer start` find the same', () => {
  it.each([
    ...Object.entries(files).map(([what, written]) => [what, written, {}] as const),
    ...Object.entries(variables).map(([what, env]) => [what, {}, env] as const),
  ])('%s', async (_, written, env) => {
    using world = new CliWorld();
    mkdirSync(join(world.home, 'agents'), { recursive: true });
    for (const [name, text] of Object.entries(written)) writeFileSync(join(world.home, name), text, { mode: 0o600 });

    expect(await world.run(['doctor', '--json'], env)).toBe(1);
    const { checks } = JSON.parse(world.stdout.join('')) as { readonly checks: readonly Check[] };
    const wrong = checks.filter(({ state }) => state === 'bad').map(({ detail }) => detail);
    expect(wrong).toHaveLength(1);

    for (const args of [['start', '--check'], ['start']]) {
      world.stderr.length = 0;
      expect(await world.run(args, env)).toBe(2);
      expect(world.stderr.at(-1)).toBe(`peer: ${wrong.join('; ')}`);
    }
  });
});

it('names all mistakes at once, those in config.json with their lines', async () => {
  using world = new CliWorld();
  mkdirSync(join(world.home, 'agents'), { recursive: true });
  const write = (name: string, text: string): void => writeFileSync(join(world.home, name), text, { mode: 0o600 });
  write('config.json', '{\n"capcity": 2,\n"mdns": "no"\n}');
  write('agents/a.md', '---\nname: a\ntools: 5\n---\nx');
  write('mesh.json', '{}');
  // Options that are kept must not hide any of them.
  write('last-options.json', '[["--capacity", "2"]]');
  const told = /config\.json:2: "capcity".*config\.json:3: "mdns": "no".*agents\/a\.md:3: tools: .*mesh\.json/;
  expect(await world.run(['start', '--check'])).toBe(2);
  expect(world.stderr.at(-1)).toMatch(told);
  expect(await world.run(['doctor'])).toBe(1);
  const wrong = world.stdout
    .join('\n')
    .split('\n')
    .filter((line) => line.startsWith('BAD'));
  expect(wrong).toHaveLength(4);
  expect(wrong.join(' ')).toMatch(told);
});

it('names every wrong address in config.json, with its line', async () => {
  using world = new CliWorld();
  mkdirSync(world.home);
  writeFileSync(
    join(world.home, 'config.json'),
    '{\n"listen": ["/ip4/1.2.3.4/udp/1"],\n"peers": [\n"10.0.0.1",\n"/ip4/999.0.0.1/tcp/1",\n"/dns/a/udp/1"]\n}',
  );
  expect(await world.run(['start', '--check'])).toBe(2);
  expect(world.stderr.at(-1)).toMatch(
    /config\.json:2: "listen": .*config\.json:5: "peers": .*config\.json:6: "peers": /,
  );
});
