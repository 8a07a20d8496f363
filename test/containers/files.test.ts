import { execFile } from 'node:child_process';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { defaultPort } from '../../src/peer/home/address.ts';
import { CliWorld } from '../cli/world.ts';
import { root } from '../docs/markdown.ts';

/** What can be checked without running a container. `npm run test:containers` runs them. */

interface Service {
  readonly command: readonly string[];
  readonly volumes: readonly string[];
  readonly healthcheck: { readonly test: string };
}

const read = (path: string): string => readFileSync(`${root}${path}`, 'utf8');
const dockerfile = read('Dockerfile');
const entrypoint = read('scripts/container-entrypoint.sh');
const compose = parse(read('compose.yaml'), { merge: true }) as {
  readonly services: Readonly<Record<string, Service>>;
  readonly volumes: Readonly<Record<string, null>>;
};
const services = Object.entries(compose.services);

/** The words after an instruction such as `CMD ["start"]`. */
const wordsOf = (instruction: string): readonly string[] =>
  JSON.parse(new RegExp(`^${instruction}.* (\\[.+\\])$`, 'm').exec(dockerfile)?.[1] ?? '[]');

describe('compose.yaml', () => {
  it('starts five peers with command lines that the program accepts', async () => {
    expect(services).toHaveLength(5);
    for (const [name, { command }] of services) {
      using world = new CliWorld();
      const code = await world.run([...command, '--executor', 'command', '--command', 'true', '--check']);
      expect(code, `${name}: ${world.stderr.join('\n')}`).toBe(0);
    }
  });

  it('gives each of them a name, a specialty and a volume of its own, and a peer to meet', () => {
    const flagOf = (command: readonly string[], flag: string): string => command[command.indexOf(flag) + 1] ?? '';
    for (const [name, { command, volumes }] of services) {
      expect(flagOf(command, '--name')).toBe(name);
      expect(Object.keys(compose.services)).toContain(flagOf(command, '--peer'));
      expect(volumes).toEqual([`${name}:/data`]);
    }
    expect(new Set(services.map(([, { command }]) => flagOf(command, '--specialties'))).size).toBe(5);
    expect(Object.keys(compose.volumes)).toEqual(Object.keys(compose.services));
  });

  it('and the image ask a running peer whether it is healthy, and say so when there is none', async () => {
    const check = wordsOf('HEALTHCHECK');
    for (const [, { healthcheck }] of services) expect(healthcheck.test).toBe(check.join(' '));
    using world = new CliWorld();
    expect(await world.run(check.slice(1), { PEER_MESH_KEY: '7'.repeat(64) })).toBe(4);
  });
});

describe('the image', () => {
  it('contains files that exist, and agrees with the program on port and folder', () => {
    const copied = [...dockerfile.matchAll(/^COPY (?!--from)(.+) \S+$/gm)].flatMap(([, paths = '']) =>
      paths.split(' '),
    );
    expect(copied.filter((path) => !existsSync(`${root}${path}`))).toEqual([]);
    expect(dockerfile).toContain(`\nEXPOSE ${defaultPort}\n`);
    expect(dockerfile).toContain('\nVOLUME /data\n');
    expect(entrypoint).toContain('"/data/$number"');
  });

  it('is built from everything that the package contains', () => {
    const { files } = JSON.parse(read('package.json')) as { readonly files: readonly string[] };
    const kept = read('.dockerignore').split('\n');
    const isKept = (path: string): boolean =>
      kept.includes(`!${path}`) || (path.endsWith('.md') && kept.includes('!*.md'));
    expect(files.filter((path) => path !== 'dist' && !isKept(path))).toEqual([]);
    expect(kept).not.toContain('!.env');
  });

  it.skipIf(process.platform !== 'linux')('gives containers that share a volume a state folder each', async () => {
    const folder = mkdtempSync(join(tmpdir(), 'containers-'));
    try {
      const script = join(folder, 'entrypoint.sh');
      writeFileSync(script, entrypoint.replaceAll('/data', folder));
      // Holds its folder until the other has taken one too.
      const program = `#!/bin/sh\nreadlink ~/.issue-mesh\ntouch "$HOME/up"\nuntil [ -e '${folder}/a/up' ] && [ -e '${folder}/b/up' ]; do sleep 0.01; done\n`;
      writeFileSync(join(folder, 'peer'), program, { mode: 0o755 });
      const start = async (name: string): Promise<string> => {
        const home = join(folder, name);
        const env = { HOME: home, PATH: `${folder}:${process.env.PATH}` };
        const command = 'mkdir -p "$HOME" && exec sh "$0" start';
        const { stdout } = await promisify(execFile)('sh', ['-c', command, script], { env });
        return stdout.trim();
      };
      expect((await Promise.all([start('a'), start('b')])).toSorted()).toEqual([join(folder, '1'), join(folder, '2')]);
      // Free again, so a new container finds the state of an old one.
      expect(await start('a')).toBe(join(folder, '1'));
    } finally {
      rmSync(folder, { recursive: true });
    }
  });
});

it('docs/guides/containers.md names services and commands that exist', async () => {
  const commands = [...read('docs/guides/containers.md').matchAll(/^docker compose exec (\S+) peer (\S+)(.*)$/gm)];
  expect(commands.length).toBeGreaterThan(0);
  for (const [, service = '', name = '', rest = ''] of commands) {
    expect(Object.keys(compose.services)).toContain(service);
    using world = new CliWorld();
    expect(await world.run([name, '--help'])).toBe(0);
    for (const [flag] of rest.matchAll(/--[a-z-]+/g)) expect(world.stdout.join('\n')).toContain(flag);
  }
});
