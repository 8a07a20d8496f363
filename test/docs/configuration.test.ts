import { globSync, readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { withRequestTable } from '../../scripts/docs/api.ts';
import { configurationPage, environmentVariables } from '../../scripts/docs/configuration.ts';
import { limitsPage } from '../../scripts/docs/limits.ts';
import { root } from './markdown.ts';

it('docs/reference/configuration.md is up to date: `npm run docs` writes it', () => {
  expect(readFileSync(`${root}docs/reference/configuration.md`, 'utf8')).toBe(configurationPage());
});

it('docs/reference/limits.md is up to date: `npm run docs` writes it', () => {
  expect(readFileSync(`${root}docs/reference/limits.md`, 'utf8')).toBe(limitsPage());
});

it('docs/reference/api.md has the current requests: `npm run docs` writes them', () => {
  const page = readFileSync(`${root}docs/reference/api.md`, 'utf8');
  expect(page).toBe(withRequestTable(page));
});

it('documents every environment variable that the code reads', () => {
  const ofTheSystem = [
    ...['PATH', 'HOME', 'TERM', 'USER', 'SUDO_USER', 'XDG_CONFIG_HOME', 'XDG_RUNTIME_DIR'],
    ...['SHELL', 'BROWSER', 'DISPLAY', 'WAYLAND_DISPLAY', 'WSL_DISTRO_NAME'],
  ];
  const known = [...ofTheSystem, ...Object.keys(environmentVariables).flatMap((names) => names.split(', '))];
  // There, `env` is that of a repository's service or job, and not the peer's.
  const exclude = [
    'src/project/service-kinds.ts',
    'src/project/run/services/server.ts',
    'src/project/read/commands/spellings.ts',
  ];
  const read = globSync('src/**/*.ts', { cwd: root, exclude }).flatMap((path) =>
    [...readFileSync(`${root}${path}`, 'utf8').matchAll(/\benv\.([A-Z][A-Z0-9_]+)/g)].map(([, name = '']) => name),
  );
  expect([...new Set(read)].filter((name) => !known.includes(name))).toEqual([]);
});
