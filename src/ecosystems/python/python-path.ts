import { posix } from 'node:path';
import type { Tree } from '../tree.ts';

/** `sys.stdlib_module_names`, without the private and the obsolete modules. */
const standardModules = new Set(
  `abc annotationlib argparse array ast asyncio atexit base64 bdb binascii bisect builtins bz2 calendar cmath cmd code
  codecs codeop collections colorsys compileall compression concurrent configparser contextlib contextvars copy
  copyreg csv ctypes curses dataclasses datetime dbm decimal difflib dis doctest email encodings ensurepip enum
  errno faulthandler fcntl filecmp fileinput fnmatch fractions ftplib functools gc genericpath getopt getpass
  gettext glob graphlib grp gzip hashlib heapq hmac html http imaplib importlib inspect io ipaddress itertools json
  keyword linecache locale logging lzma mailbox marshal math mimetypes mmap modulefinder multiprocessing netrc
  ntpath numbers opcode operator optparse os pathlib pdb pickle pickletools pkgutil platform plistlib poplib posix
  posixpath pprint profile pstats pty pwd py_compile pyclbr pydoc pyexpat queue quopri random re readline reprlib
  resource rlcompleter runpy sched secrets select selectors shelve shlex shutil signal site smtplib socket
  socketserver sqlite3 ssl stat statistics string stringprep struct subprocess symtable sys sysconfig syslog
  tabnanny tarfile tempfile termios textwrap threading time timeit tkinter token tokenize tomllib trace traceback
  tracemalloc tty types typing unicodedata unittest urllib uuid venv warnings wave weakref webbrowser wsgiref xml
  xmlrpc zipapp zipfile zipimport zlib zoneinfo`.split(/\s+/),
);

/** PYTHONPATH comes before the standard library, so `calendar/__init__.py` there would break `import email`. */
const hidesStandardModule = ({ paths }: Tree): boolean =>
  paths.some((path) => standardModules.has(/^(\w+)(?:\/__init__)?\.py$/.exec(path)?.[1] ?? ''));

/**
 * Returns the shell lines that put the project first on PYTHONPATH, so that the tests do not import another installed
 * copy of it. A folder stays off if its modules could hide others that the tests find without it. `owner` is the
 * project whose manifest applies.
 */
export async function createPythonPathScript(
  project: Tree,
  owner: Tree,
  testFiles: readonly string[],
): Promise<string> {
  const src = project.subtree('src');
  const needsSrc =
    src.paths.length > 0 &&
    !hidesStandardModule(src) &&
    !(await project.anyContentMatches(testFiles, /^\s*(?:from|import) src\b/m));
  const folders = [...(needsSrc ? ['$PWD/src'] : []), ...(hidesStandardModule(project) ? [] : ['$PWD'])];
  const ownerPath = posix.relative(project.folder, owner.folder);
  if (/^[\w./-]+$/.test(ownerPath) && !hidesStandardModule(owner)) folders.push(`$PWD/${ownerPath}`);
  return folders.length === 0 ? '' : `export PYTHONPATH="${folders.join(':')}\${PYTHONPATH:+:$PYTHONPATH}"; `;
}
