import { missingLibraries } from '../../results.ts';

/** How Playwright reports that it cannot start a browser, in JavaScript and Python. */
const missingBuildPattern =
  /Executable doesn't exist at .*?\/((?:chromium|firefox|webkit|ffmpeg)[\w.]{0,40}-\d{1,9})\//;
const missingChannelPattern = /Chromium distribution '([a-z-]{1,20})' is not found/;
const missingLibrariesPattern =
  /Host system is missing dependencies to run browsers|\/(?:chromium|firefox|webkit)[\w.]*-\d+\/\S*: error while loading shared libraries/;

export const browserFaultPatterns = [missingBuildPattern, missingChannelPattern, missingLibrariesPattern];

/** Returns the entry of `FailureSummary.browserFaults` that a line of output stands for. */
export const findBrowserFault = (line: string): string | undefined =>
  missingLibrariesPattern.test(line)
    ? missingLibraries
    : (missingBuildPattern.exec(line) ?? missingChannelPattern.exec(line))?.[1];
