import type { CiWords, Ecosystem, PlainCommands } from './ecosystem.ts';
import { cmake } from './languages/cmake.ts';
import { dotnet } from './languages/dotnet.ts';
import { elixir } from './languages/elixir.ts';
import { go } from './languages/go.ts';
import { gradle, maven } from './languages/jvm.ts';
import { make } from './languages/make.ts';
import { php } from './languages/php.ts';
import { ruby } from './languages/ruby.ts';
import { rust } from './languages/rust.ts';
import { javascript } from './node/javascript.ts';
import { python } from './python/python.ts';

/** How each kind of project is installed, built and tested. */
export const ecosystems: readonly Ecosystem[] = [
  javascript,
  python,
  rust,
  go,
  maven,
  gradle,
  cmake,
  ruby,
  php,
  dotnet,
  elixir,
  make,
];

/** Returns the source of a pattern that matches what it matches in any language. */
const inAnyLanguage = (patternOf: (ecosystem: Ecosystem) => RegExp | null): string =>
  `(?:${ecosystems.flatMap((ecosystem) => patternOf(ecosystem)?.source ?? []).join('|')})`;

export const anyCiWord = (kind: keyof CiWords): string => inAnyLanguage(({ ciWords }) => ciWords[kind]);

export const anyPlainCommand = (kind: keyof PlainCommands): string =>
  inAnyLanguage(({ plainCommands }) => plainCommands[kind]);

/** The folders below the home in which any program may keep a cache. Checks keep only the `sharedCaches` there. */
export const sharedCacheFolders: readonly string[] = ['.cache', 'Library/Caches'];

/** Whether the file decides which packages are installed. The sources of an extension do not: each check compiles them. */
export const isManifestOf = ({ inputs }: Ecosystem, path: string): boolean =>
  inputs.test(path) && !/\.(?:c|cc|cpp|h|hpp|pyx|pxd|rs)$/.test(path);

/** As in `src/spec/parser.ts`, the folder holds a specification, unless the file has Jasmine's name, `parserSpec.js`. */
const specificationFolderPattern = /((?:^|\/)(?:src|lib|docs?)\/(?:.*\/)?)spec\/(?!.*Specs?\.\w+$)/;
const documentPattern = /\.(?:mdx?|rst|adoc|pdf)$|(?:^|[/._-])specs?\.(?:json|ya?ml|txt|html)$/;
/** Notes for agents and people at the top of a folder of tests. Further down, such a file may be an expected output. */
const notesPattern = /(?:^|\/)(?:tests?|__tests__)\/(?:(?:CLAUDE|AGENTS)(?:\.\w+)?|README)\.md$/;
const fixturesPattern = /(?:^|\/)(?:testdata|_*fixtures_*)\//;
const testDataPattern = /(?:^|\/)(?:tests?|__tests__|testdata|fixtures)\//;

export function isTestFile(path: string): boolean {
  // Every `testFiles` pattern has one of these words. Trying all patterns would block a peer in a large repository.
  if (!/test|spec/i.test(path)) return false;
  if (documentPattern.test(path) && !testDataPattern.test(path)) return false;
  if (notesPattern.test(path) && !fixturesPattern.test(path)) return false;
  const name = path.replace(specificationFolderPattern, '$1');
  return ecosystems.some(({ testFiles }) => testFiles.test(name));
}

/** Also true for a source file of a language that keeps tests beside the code. */
export const mayHoldTests = (path: string): boolean =>
  isTestFile(path) || ecosystems.some(({ inlineTests, sources }) => inlineTests !== null && sources.test(path));
