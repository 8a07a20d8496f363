import { realpath } from 'node:fs/promises';
import { delimiter } from 'node:path';
import { shellQuote } from '../../base/console-text.ts';
import { readFileHead } from '../../base/files/inspect.ts';
import { isTestFile } from '../../ecosystems/table.ts';
import { isSystemPath } from '../../sandbox/files/system-files.ts';
import { findExecutable } from '../../sandbox/processes/search-path.ts';
import { noSandbox, type Sandbox } from '../../sandbox/sandbox.ts';
import type { Specialist } from '../specialists/specialist.ts';

const browsers = [
  'chromium',
  'chromium-browser',
  'google-chrome',
  'microsoft-edge',
  '/Applications/Google Chrome.app/Contents/MacOS/Google Chrome',
];

const pageFilePattern =
  /\.(?:html?|[jt]sx|vue|svelte|astro|s?css|less|erb|haml|hbs|ejs|pug|njk|j2|jinja2?|twig|heex|templ|tmpl|gohtml|cshtml|razor|jsp|blade\.php)$/;

/** A library has no page to show, so advice on screenshots would only lengthen its prompt. */
export const mayChangePages = (
  specialist: Pick<Specialist, 'name'>,
  files: readonly { readonly path: string }[],
): boolean =>
  specialist.name === 'frontend' || files.some(({ path }) => pageFilePattern.test(path) && !isTestFile(path));

/** Returns a command that takes a screenshot of the address after it, or null if no browser runs in this sandbox. */
export async function findScreenshotCommand(
  sandbox: Pick<Sandbox, 'name' | 'isInPlace'>,
  searchPath = process.env.PATH ?? '',
): Promise<string | null> {
  const isConfined = sandbox.name !== noSandbox.name;
  // sandbox-runtime denies the sockets and services that Chromium needs.
  if (isConfined && sandbox.isInPlace) return null;
  for (const name of browsers) {
    const file = await findExecutable(searchPath.split(delimiter), name);
    const path = file && (await realpath(file));
    if (path === null || (isConfined && !isSystemPath(path))) continue;
    // Ubuntu's Chromium is a snap, which neither starts in a sandbox nor writes to hidden folders.
    if (/\bsnap\b/.test(`${path} ${await readFileHead(path)}`)) continue;
    return [
      shellQuote(path),
      '--headless',
      // Chromium asks Google for the signed-in accounts. It never connects to port 1, so the sandbox has nothing to block.
      '--gaia-url=http://localhost:1',
      // Chromium's own sandbox does not start inside ours, or as root.
      ...(isConfined || process.getuid?.() === 0 ? ['--no-sandbox'] : []),
      '--log-level=3 --hide-scrollbars --virtual-time-budget=3000 --user-data-dir="$(mktemp -d)"',
      '--window-size=1280,800 --screenshot="$PEER_OUTPUT_DIR/after.png"',
    ].join(' ');
  }
  return null;
}
