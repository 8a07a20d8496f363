/** Finds `playwright install` in the text of a script. CI often has it in an `if`, for the case of a cache miss. */
import { type BrowserInstall, type BrowserName, browserNames } from '../../browser-kinds.ts';

/** What starts Playwright's CLI, as in `pnpm --filter web exec playwright` and `uv run python -m playwright`. */
export const playwrightPattern = String.raw`(?:(?:p?npx|bunx?|p?npm|yarn|uvx?|poetry|pdm|pipenv|hatch|[\w./-]*python[\d.]*) (?:[\w@=./-]+ ){0,6}?)?(?:[\w./-]*/)?(?:playwright(?:-core)?|@playwright/test)(?:@[\w.$-]+)?`;

const commandStart = String.raw`(?<=(?:^|[\n;&|(]|\b(?:then|else|do) )[ \t]{0,40})(?:\w+=\S* )*`;
/** Ends before a redirection such as `2>&1`. */
const argument = String.raw`(?:[ \t]|\\\n)+(?!\d>)(?:\$\{\{[^}\n]*\}\}|[\w$={}-]+|"[^"\n]*"|'[^'\n]*')`;
const installPattern = new RegExp(
  `${commandStart}${playwrightPattern} (install(?:-deps)?)((?:${argument})*)(?![\\w-])`,
  'g',
);

/** Playwright installs these with the system's package manager. */
const brandedPattern = /^(?:chrome(?!-for-testing)|msedge)/;

function readInstall(verb: string, text: string): BrowserInstall {
  const words: readonly string[] = text.match(/[^\s"'\\]+/g) ?? [];
  const targets = words.filter((word) => !word.startsWith('-'));
  // Without a name, Playwright installs all three. A variable may name any.
  const isAll = targets.length === 0 || targets.some((word) => word.includes('$'));
  const isNamed = (name: BrowserName): boolean =>
    targets.some((word) => word.replace('chrome-for-testing', 'chromium').startsWith(name));
  const options = words.map((word) => (word === 'chromium-headless-shell' ? '--only-shell' : word));
  return {
    names: verb === 'install' ? browserNames.filter((name) => isAll || isNamed(name)) : [],
    options: words.includes('chromium') && words.includes('chromium-headless-shell') ? [] : options,
  };
}

export const listInstalls = (script: string): readonly BrowserInstall[] =>
  script.includes('playwright')
    ? [...script.matchAll(installPattern)].map(([, verb = '', text = '']) => readInstall(verb, text))
    : [];

/** Returns what covers all of these installs, and Chromium if they name nothing. */
export function joinInstalls(all: readonly BrowserInstall[]): BrowserInstall {
  const names = browserNames.filter((name) => all.some((one) => one.names.includes(name)));
  const ofChromium = all.filter((one) => one.names.includes('chromium'));
  const isShared = (option: string) => ofChromium.length > 0 && ofChromium.every((one) => one.options.includes(option));
  return { names: names.length > 0 ? names : ['chromium'], options: ['--only-shell', '--no-shell'].filter(isShared) };
}

/** Puts the shell's empty command in the place of each install. */
export const withoutInstalls = (script: string): string => script.replaceAll(installPattern, ':');

/** Leaves only what needs no root. */
export const withoutRootInstalls = (script: string): string =>
  script.replaceAll(installPattern, (text, verb: string, words: string) =>
    verb === 'install' && !words.split(/[\s"']+/).some((word) => brandedPattern.test(word))
      ? text.replace(/[ \t]+--with-deps/, '')
      : ':',
  );
