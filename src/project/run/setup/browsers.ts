/**
 * Provides the browsers that a project's Playwright asks for.
 *
 * They are in a cache folder of the working copy's home. So the warm checkout keeps those of a trusted branch, and
 * nothing else: Playwright's downloader is the project's own code, and checks no checksum. The user's own builds are
 * only linked.
 */
import { homedir } from 'node:os';
import { isAbsolute, join } from 'node:path';
import { shellQuote } from '../../../base/console-text.ts';
import { listEntries, realpathOrNull } from '../../../base/files/inspect.ts';
import { createCommand, type ProjectCommand } from '../../../ecosystems/ecosystem.ts';
import { removePaths } from '../../../git/base/clean.ts';
import { type AttemptPaths, type Sandbox, sandboxHomeOf, withConfine } from '../../../sandbox/sandbox.ts';
import { browsersPathVariable, completionMarker, downloadHosts, toInstallName } from '../../browser-kinds.ts';
import type { BrowserRequest, Variables } from '../../pipeline.ts';
import type { CommandFailure, ProvidedBrowsers } from '../../results.ts';
import { type Deadline, limitDeadline, Shell, type ShellOptions, setupTimeoutMs } from '../shell/shell.ts';
import { withoutLentFiles } from './lend.ts';

/** Relative to the working copy's home. */
export const browsersFolder = '.cache/peer-browsers';

/** A download that hangs leaves the other half of the setup's time to the builds. */
const downloadTimeoutMs = setupTimeoutMs / 2;

/** The variables of `passEnv` that a download needs: the mirror, its time limit, the platform and the proxy. */
const downloadVariablePattern = /playwright_(?:\w+_)?download_|^playwright_\w*host_|_proxy$/i;

export const toBrowserVariables = (sandbox: Sandbox, paths: AttemptPaths): Variables => ({
  [browsersPathVariable]: join(sandbox.isInPlace ? sandboxHomeOf(paths) : homedir(), browsersFolder),
  // `playwright install` would delete the builds of other versions.
  PLAYWRIGHT_SKIP_BROWSER_GC: '1',
  // This stops only the install scripts of Playwright's packages, which cannot reach its hosts.
  PLAYWRIGHT_SKIP_BROWSER_DOWNLOAD: '1',
});

/** Where the user's own `playwright install` puts its builds. */
const listUserFolders = (): readonly string[] =>
  [
    process.env[browsersPathVariable] ?? '',
    join(homedir(), '.cache/ms-playwright'),
    join(homedir(), 'Library/Caches/ms-playwright'),
  ]
    .filter((folder) => isAbsolute(folder))
    .flatMap((folder) => [folder, realpathOrNull(folder) ?? folder]);

/** Defines `cli`, which starts the installed Playwright of the current folder. Unlike `npx`, it downloads no other. */
const cliScript = `cli() {
  dir=$PWD
  while [ -n "$dir" ]; do
    for file in node_modules/.bin/playwright node_modules/.bin/playwright-core; do
      if [ -n "$is_node" ] && [ -x "$dir/$file" ]; then "$dir/$file" "$@"; return; fi
    done
    if [ -n "$is_node" ] && [ -e "$dir/.pnp.cjs" ]; then yarn run playwright "$@"; return; fi
    dir=\${dir%/*}
  done
  [ -z "$is_node" ] && playwright "$@"
}`;

function toCommand(request: BrowserRequest, toLine: (install: string) => string): ProjectCommand {
  const name = toInstallName(request);
  const lines = [`is_node=${request.isNode ? '1' : ''}`, cliScript, toLine(name.replace('playwright', 'cli'))];
  return createCommand(request, name, lines.join('\n'));
}

/**
 * Links all complete builds of the user's, because Playwright's configuration may use browsers that no step names. Then
 * prints each requested build, after `complete` or `missing`. It needs no network.
 */
const toProbeLine = (install: string): string => `mkdir -p "$${browsersPathVariable}"
for build in "$${browsersPathVariable}"/*-[0-9]*; do [ -e "$build/${completionMarker}" ] || rm -rf "$build"; done
for folder in ${[...new Set(listUserFolders())].map(shellQuote).join(' ')}; do
  for own in "$folder"/*-[0-9]*; do
    build=$${browsersPathVariable}/\${own##*/}
    if [ ! -e "$build" ] && [ -e "$own/${completionMarker}" ]; then ln -s "$own" "$build"; fi
  done
done
${install} --dry-run | sed -n 's|^ *Install location:.*/\\([a-z][a-z0-9_.-]*-[0-9][0-9]*\\)$|\\1|p' | while read -r name; do
  if [ -e "$${browsersPathVariable}/$name" ]; then echo "complete $name"; else echo "missing $name"; fi
done`;

const withoutRevision = (build: string): string => build.replace(/-\d+$/, '');

export interface BrowsersOptions extends ShellOptions {
  readonly requests: readonly BrowserRequest[];
  /** The downloads that have failed in the other working copies of this attempt, by their missing builds. */
  readonly failedDownloads: Map<string, CommandFailure>;
  /** Whether the working copy holds only code of the trusted branch. */
  readonly isTrusted: boolean;
  readonly listLentPaths: () => readonly string[];
  readonly onNotice: (text: string) => void;
}

export class Browsers {
  /** Whether the working copy has a build that the warm checkout lacks. */
  hasDownloaded = false;
  readonly #options: BrowsersOptions;
  readonly #provided = new Map<BrowserRequest, ProvidedBrowsers>();

  /** The sandbox must set the variables of `toBrowserVariables`. */
  constructor(options: BrowsersOptions) {
    this.#options = options;
  }

  get provided(): readonly ProvidedBrowsers[] {
    return [...this.#provided.values()];
  }

  /** Provides the browsers of those projects that have Playwright by now. A failure is only recorded. */
  async provide(projectIds: readonly string[], deadline: Deadline): Promise<void> {
    for (const request of this.#options.requests) {
      if (!projectIds.includes(request.projectId) || this.#provided.has(request)) continue;
      const found = await this.#probe(request, deadline);
      // Playwright is not installed, or not yet.
      if (found.builds.length === 0) continue;
      this.#provided.set(request, found.missingBuilds.length === 0 ? found : await this.#download(found, deadline));
    }
  }

  /**
   * Deletes other revisions of the requested builds. A release of Playwright brings hundreds of megabytes. Other browsers
   * stay, because the user's `setup` command may have downloaded them.
   */
  async prune(): Promise<void> {
    const { requests, paths } = this.#options;
    if (!this.hasDownloaded || this.#provided.size < requests.length) return;
    const [home, needed] = [sandboxHomeOf(paths), this.provided.flatMap(({ builds }) => builds)];
    const others = listEntries(join(home, browsersFolder))
      .filter((entry) => !entry.isSymbolicLink() && !needed.includes(entry.name))
      .filter(({ name }) => needed.map(withoutRevision).includes(withoutRevision(name)));
    await removePaths(
      home,
      others.map(({ name }) => `${browsersFolder}/${name}`),
    );
  }

  async #probe(request: BrowserRequest, deadline: Deadline): Promise<ProvidedBrowsers> {
    const isComplete = new Map<string, boolean>();
    const onEvent: ShellOptions['onEvent'] = (event) => {
      const [, state, build] =
        (event.type === 'output' && /^(complete|missing) ([\w.-]{1,80})$/.exec(event.line)) || [];
      if (build !== undefined) isComplete.set(build, state === 'complete');
    };
    await this.#run({ onEvent }, toCommand(request, toProbeLine), deadline);
    const builds = [...isComplete.keys()];
    return { request, builds, missingBuilds: builds.filter((build) => !isComplete.get(build)), failure: null };
  }

  async #download(before: ProvidedBrowsers, deadline: Deadline): Promise<ProvidedBrowsers> {
    const { sandbox, paths, failedDownloads, isTrusted, listLentPaths, onNotice } = this.#options;
    const command = toCommand(before.request, (install) => install);
    const earlier = failedDownloads.get(before.missingBuilds.join());
    if (earlier) {
      onNotice(`\`${command.name}\` has already failed in this attempt, so it is not repeated`);
      return { ...before, failure: earlier };
    }
    // Install scripts and the agent do not get these hosts: anyone can have a bucket on storage.googleapis.com.
    // A change can replace the downloader, so there it gets none of the user's secrets.
    const access = { hosts: downloadHosts, ...(!isTrusted && { passedNamePattern: downloadVariablePattern }) };
    const withHosts = withConfine(sandbox, (confined, needs, attemptPaths) =>
      sandbox.confine(confined, { ...needs, ...access }, attemptPaths),
    );
    const failure = await withoutLentFiles(paths.clone, isTrusted ? [] : listLentPaths(), () =>
      this.#run({ sandbox: withHosts }, command, limitDeadline(deadline, downloadTimeoutMs)),
    );
    // This also deletes half a build, and its sandbox ends the access to those hosts.
    const probed = await this.#probe(before.request, deadline);
    const after = probed.builds.length > 0 ? probed : before;
    this.hasDownloaded ||= after.missingBuilds.length < before.missingBuilds.length;
    if (failure === null || after.missingBuilds.length === 0) return after;
    failedDownloads.set(after.missingBuilds.join(), failure);
    return { ...after, failure };
  }

  /** In a shell of its own, the servers of the user's `setup` stay suspended. */
  #run(overrides: Partial<ShellOptions>, command: ProjectCommand, deadline: Deadline): Promise<CommandFailure | null> {
    const shell = new Shell({ ...this.#options, ...overrides });
    return shell.run('install', command, deadline).finally(() => shell.cleanUp());
  }
}
