/** Playwright's browsers. The facts are those of `src/server/registry` in the package playwright-core. */

export const browserNames = ['chromium', 'firefox', 'webkit'] as const;
export type BrowserName = (typeof browserNames)[number];

/** The arguments of `playwright install`. */
export interface BrowserInstall {
  readonly names: readonly BrowserName[];
  /** Those that choose among the builds of Chromium. */
  readonly options: readonly string[];
}

const titles: Readonly<Record<BrowserName, string>> = { chromium: 'Chromium', firefox: 'Firefox', webkit: 'WebKit' };

/** The second and third host are also the targets of redirects. Older versions use those of Azure. */
export const downloadHosts: readonly string[] = [
  'cdn.playwright.dev',
  'playwright.download.prss.microsoft.com',
  'storage.googleapis.com',
  'playwright.azureedge.net',
  'playwright-akamai.azureedge.net',
  'playwright-verizon.azureedge.net',
];

/** Playwright keeps each build in a folder of the folder that this variable names. */
export const browsersPathVariable = 'PLAYWRIGHT_BROWSERS_PATH';

/** Playwright writes this file into a build's folder after the download is unpacked. */
export const completionMarker = 'INSTALLATION_COMPLETE';

/** Names the browsers of builds such as `chromium_headless_shell-1260`. ffmpeg, which records videos, comes with each. */
export function nameBrowsers(builds: readonly string[]): string {
  const names = browserNames.filter((name) => builds.some((build) => build.startsWith(name)));
  return names.length > 0 ? names.map((name) => titles[name]).join(', ') : builds.join(', ');
}

export const toInstallName = ({ names, options }: BrowserInstall): string =>
  ['playwright install', ...options, ...names].join(' ');

/** Installs the system libraries. The peer never runs it, because it asks for root. */
export const toLibrariesCommand = (requests: readonly BrowserInstall[]): string =>
  `npx playwright install-deps ${requests[0]?.names.join(' ') ?? ''}`.trim();
