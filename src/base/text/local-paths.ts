/** The folders of this PC mean nothing to the readers of a pull request, and the home folder names its owner. */
import { homedir } from 'node:os';
import { escapeRegExp } from '../lines.ts';

/** Matches a folder as a whole path, or as the start of one with its slash, also in a `file:` URL. */
const toPattern = (folders: readonly string[]): RegExp => {
  const longestFirst = folders.toSorted((a, b) => b.length - a.length).map(escapeRegExp);
  // A colour code ends with a letter.
  const start = String.raw`(?:(?<![\w./~-])|(?<=\[[\d;]*m))(?:file://)?`;
  return new RegExp(String.raw`${start}(?:${longestFirst.join('|')})(?:(/)(?=[^\s'"\x60)])|/?(?![\w-]|\.\w))`, 'g');
};

/** Returns a function that makes the paths in a text relative to `folders`, and writes `~` for the home folder. */
export function createPathShortener(folders: readonly string[], home = homedir()): (text: string) => string {
  const inFolders = folders.length > 0 ? toPattern(folders) : null;
  const homeFolder = home.replace(/\/+$/, '');
  const inHome = homeFolder === '' ? null : toPattern([homeFolder]);
  // `/root` alone may as well be the route of a server.
  const isUnmistakable = homeFolder.lastIndexOf('/') > 0;
  return (text) => {
    const relative =
      inFolders && folders.some((folder) => text.includes(folder))
        ? text.replaceAll(inFolders, (_, slash) => (slash ? '' : '.'))
        : text;
    if (inHome === null || !relative.includes(homeFolder)) return relative;
    return relative.replaceAll(inHome, (path, slash) => (slash ? '~/' : isUnmistakable ? '~' : path));
  };
}
