/** Says whether a command of CI would leave the packages as the peer's install has. In doubt, it would not. */

interface PipInstall {
  readonly files: readonly string[];
  readonly tools: readonly string[];
  /** The dependency groups that are among `tools`. */
  readonly groups: readonly string[];
  /** Null if the project itself is not installed. */
  readonly extras: readonly string[] | null;
}

/** pip leaves what is there, so a part of the install changes nothing. `pip install .` also tests the packaging. */
export function repeatsPipInstall(words: readonly string[], { files, tools, groups, extras }: PipInstall): boolean {
  const [, text] = /^(?:python[\d.]* -m |uv )?pip3? install (.+)$/.exec(words.join(' ')) ?? [];
  if (text === undefined) return false;
  const args = (text.match(/(?:(?:-[re]|--requirement|--editable|--group) )?\S+/g) ?? []).filter(
    (arg) => !/^(?:-q|--quiet|--no-cache-dir|--system|--disable-pip-version-check)$/.test(arg),
  );
  if (/^(?:(?:-U|--upgrade) pip|pip (?:-U|--upgrade))$/.test(args.join(' '))) return true;
  return args.every((arg) => {
    const [, group] = /^--group[ =](.+)/.exec(arg) ?? [];
    if (group !== undefined) return groups.includes(group);
    const [, file] = /^(?:-r|--requirement) (?:\.\/)?(.+)/.exec(arg) ?? [];
    const own = /^(?:-e|--editable) \.(?:\[(.+)\])?$/.exec(arg);
    if (own !== null) return extras !== null && (own[1]?.split(',') ?? []).every((name) => extras.includes(name));
    return file === undefined ? tools.includes(arg) : files.includes(file);
  });
}

/** uv removes what it was not asked for, so the extras and groups must be the same. `selection` has the peer's options. */
export function repeatsUvSync(
  words: readonly string[],
  selection: ReadonlySet<string>,
  mayHaveExtras: boolean,
): boolean {
  const [, text] = /^uv sync((?: .*)?)$/.exec(words.join(' ')) ?? [];
  const normalize = (options: Iterable<string>): string =>
    [...options]
      .map((option) => option.replace('=', ' '))
      .filter((option) => !/^ (?:--locked|--frozen|--dev|--group dev|-q|--quiet)$/.test(option))
      .filter((option) => mayHaveExtras || option !== ' --all-extras')
      .sort()
      .join();
  return text !== undefined && normalize(text.match(/ (?:--(?:extra|group) )?\S+/g) ?? []) === normalize(selection);
}

/** Whether the commands name all that the peer installs. `includes` has the packages and files that each file lists. */
export function coversPipInstall(
  commands: readonly (readonly string[])[],
  { files, tools, groups, extras }: PipInstall,
  includes: ReadonlyMap<string, readonly string[]>,
): boolean {
  const args = commands.filter((words) => repeatsPipInstall(words, { files, tools, groups, extras })).flat();
  const named = args.flatMap((arg) => [arg, ...(includes.get(arg) ?? [])]);
  const own = extras === null ? [] : [extras.length === 0 ? '.' : `.[${extras.join(',')}]`];
  return [...files, ...tools, ...own].every((one) => named.includes(one));
}
