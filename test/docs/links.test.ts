import { existsSync, globSync, readFileSync } from 'node:fs';
import { posix } from 'node:path';
import { expect, it } from 'vitest';
import { type Document, documents, proseOf, root } from './markdown.ts';

const all = documents();
const textOf = (path: string): string => readFileSync(`${root}${path}`, 'utf8');

/** As GitHub makes it. */
const anchorOf = (heading: string): string =>
  heading
    .toLowerCase()
    .replaceAll(/[^\p{L}\p{N}\s_-]/gu, '')
    .replaceAll(/\s/g, '-');

const anchorsIn = (text: string): readonly string[] => [
  ...[...proseOf(text).matchAll(/^#{1,6} (.+)$/gm)].map(([, heading = '']) => anchorOf(heading)),
  ...[...text.matchAll(/<a id="([^"]+)">/g)].map(([, id = '']) => id),
];

/** Whether a path from the repository's root exists, and has the heading if the target ends in `#anchor`. */
function exists(target: string): boolean {
  const [path = '', anchor] = target.split('#');
  return existsSync(`${root}${path}`) && (anchor === undefined || anchorsIn(textOf(path)).includes(anchor));
}

const resolve = (path: string, target: string): string =>
  target.startsWith('#') ? `${path}${target}` : posix.join(posix.dirname(path), target);

/** The targets of a document's links and images within the repository, as paths from its root. */
const linksOf = ({ path, text }: Document): readonly string[] =>
  [...proseOf(text).matchAll(/(?:\]\(|src=")(?!https?:|mailto:)([^)"\s]+)/g)].map(([, target = '']) =>
    resolve(path, target),
  );

/** The text from the target's heading to the next heading, or the whole page if the target has no anchor. */
function sectionOf(target: string): string {
  const [path = '', anchor] = target.split('#');
  if (anchor === undefined) return textOf(path);
  const sections = proseOf(textOf(path)).split(/^#{1,6} /m);
  return sections.find((section) => anchorOf(section.split('\n', 1).join()) === anchor) ?? '';
}

/** Finds `$15`, `20` and `14 days`. */
const figuresIn = (text: string): readonly string[] =>
  text.replaceAll(/\s+/g, ' ').match(/\$?\d+(?:[.,]\d+)*(?: (?:second|minute|hour|day|[KMG]iB))?/g) ?? [];

it('a figure in the text of a link is also in the section that the link leads to', () => {
  const quoted = all.flatMap(({ path, text }) =>
    [...proseOf(text).matchAll(/(?<!!)\[([^\]]+)\]\((?!https?:)([^)\s]+)\)/g)].flatMap(([, label = '', target = '']) =>
      figuresIn(label).map((figure) => ({ path, figure, target: resolve(path, target) })),
    ),
  );
  expect(quoted.filter(({ figure, target }) => !figuresIn(sectionOf(target)).includes(figure))).toEqual([]);
  expect(quoted.length).toBeGreaterThan(40);
});

it('every link within the repository leads somewhere', () => {
  const broken = all.flatMap((document) =>
    linksOf(document).flatMap((target) => (exists(target) ? [] : [`${document.path}: ${target}`])),
  );
  expect(broken).toEqual([]);
});

it('every page of the manual that a message or a comment refers to exists, with its heading', () => {
  const files = globSync(['src/**/*.{ts,md,html}', 'scripts/**/*.{ts,sh}', 'compose.yaml', 'Dockerfile'], {
    cwd: root,
  });
  const references = files.flatMap((path) =>
    [...textOf(path).matchAll(/(?<![\w/])docs\/[\w/-]+\.md(?:#[\w-]+)?/g)].map(([target]) => ({ path, target })),
  );
  expect(references.filter(({ target }) => !exists(target))).toEqual([]);
  expect(references.some(({ target }) => target.includes('#'))).toBe(true);
});

it('the index lists every page of the manual', () => {
  const listed = linksOf({ path: 'docs/README.md', text: textOf('docs/README.md') });
  const pages = all.map(({ path }) => path).filter((path) => /^docs\/.+\//.test(path));
  expect(pages.filter((path) => !listed.includes(path))).toEqual([]);
});

it('every file and folder that a document names exists', () => {
  const missing = all.flatMap(({ path, text }) =>
    [...text.matchAll(/`((?:src|test|scripts|docs)\/[\w./*-]*)`/g)].flatMap(([, name = '']) =>
      globSync(name, { cwd: root }).length > 0 ? [] : [`${path}: ${name}`],
    ),
  );
  expect(missing).toEqual([]);
});

it('docs/internals/decisions.md says why each library is there', () => {
  const imported = globSync('src/**/*.ts', { cwd: root }).flatMap((path) =>
    [...textOf(path).matchAll(/^(?:import|export|\}) .*?from '((?:@[\w.-]+\/)?[\w-][\w.-]*)/gm)].map(
      ([, name = '']) => name,
    ),
  );
  const text = textOf('docs/internals/decisions.md');
  const libraries = [...new Set(imported)].filter((name) => name !== 'node');
  expect(libraries.filter((name) => !text.includes(`\`${name}\``))).toEqual([]);
  expect(libraries.length).toBeGreaterThan(20);
});

it('the installation guide gives subscribers on Ubuntu and macOS a working sandbox without a billed key', () => {
  expect(textOf('docs/getting-started/installation.md')).toMatch(/#apparmor-on-ubuntu.*`claude setup-token`/s);
});
