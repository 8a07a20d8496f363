/** Knows the options and wrappers that only report on tests, or measure their coverage. */
import { posix } from 'node:path';
import type { Tree } from '../../../ecosystems/tree.ts';

type Words = readonly string[];

/**
 * Options that only report or measure. Any other argument may change what passes, as a path, a time limit or the number of
 * workers does. Equal counts on the base commit would not show that.
 */
const harmlessFlagPatterns = [
  /^-(?:v+|q+|r[aAfEsxXpPN]+|json|cover)$/,
  /^--(?:verbose|quiet|silent|showlocals|no-header|testLocationInResults|(?:no-)?colou?rs?(?:=\w+)?)$/,
  /^--(?:(?:experimental-test-)?coverage|collectCoverage|cov-(?:branch|append))$/,
  // `CI=true` has the same effect on the own command.
  /^--(?:ci|run|watch(?:All)?=false)$/,
];
/** The same for options that take a value. */
const harmlessOptionPatterns = [
  /^--?(?:cov|cov-[\w-]+|cover[\w.-]+|test-coverage-\w+)(?:=|$)/,
  /^--(?:(?:test-)?reporters?(?:-\w+)?|outputFile[\w.]*|junit[\w-]*|html|format|durations|tb|verbosity)(?:=|$)/,
];

/** What measures the coverage of the command after it, or only finds its program. */
const wrapperPattern =
  /^(?:npx|(?:nyc|c8|coverage run)(?: (?:(?:-[rxno]|--(?:reporter|exclude|include|source|omit|lines|branches|functions|statements))[ =]\S+|-[pam]|--(?:all|100|branch|check-coverage|parallel-mode|silent)))*) /;

export function withoutWrappers(words: Words): Words {
  const [wrapper] = wrapperPattern.exec(words.join(' ')) ?? [];
  const length = wrapper?.trim().split(' ').length ?? 0;
  const isWrapped = length > 0 && words.slice(0, length).every((word) => !word.includes(' '));
  return isWrapped ? withoutWrappers(words.slice(length)) : words;
}

/** Whether `longer` has all words of `own`, and otherwise only harmless options. */
export function addsOnlyReports(own: Words, longer: Words, folder: Tree): boolean {
  let matchedCount = 0;
  let takesValue = false;
  for (const [index, word] of longer.entries()) {
    const isValue: boolean = takesValue && !word.startsWith('-');
    const path = posix.join(word, '.');
    takesValue = false;
    if (word === own[matchedCount]) matchedCount += 1;
    else if (matchedCount === 0) return false;
    else if (harmlessFlagPatterns.some((pattern) => pattern.test(word))) continue;
    else if (harmlessOptionPatterns.some((pattern) => pattern.test(word))) takesValue = !word.includes('=');
    // This value names the sources. After any other option, a path may select the tests.
    else if (isValue && longer[index - 1] === '--cov') continue;
    else if (folder.has(path) || folder.subtree(path).paths.length > 0) return false;
    // With `CI=true`, Vitest runs once anyway.
    else if (!isValue && !(word === 'run' && own[matchedCount - 1] === 'vitest')) return false;
  }
  return matchedCount === own.length;
}
