import type { Files } from '../../../agents/support.ts';

/**
 * What the sources of a recipe say. Every recipe builds a folder `output` with one file for each unit and each entry of
 * the schema, and two more for the included value and the flag.
 */
export interface Design {
  /** One source file each. */
  readonly units: Readonly<Record<string, number>>;
  /** Stands in a file that another source file includes. */
  readonly included: number;
  /** Stands in the settings of the build. */
  readonly flag: number;
  readonly schema: readonly string[];
  readonly output: string;
}

export const baseDesign: Design = {
  units: { alpha: 1, beta: 2 },
  included: 3,
  flag: 1,
  schema: ['order', 'user'],
  output: 'parts',
};

export const changes: Readonly<Record<string, Partial<Design>>> = {
  'an edit': { units: { alpha: 7, beta: 2 } },
  'an included file': { included: 7 },
  'a flag': { flag: 0 },
  'a rename': { units: { alpha: 1, gamma: 2 } },
  'a deletion': { units: { alpha: 1 } },
  'a schema entry': { schema: ['purchase', 'user'] },
  'moved output': { output: 'moved' },
  'a harmless change': {},
};

/** Compares the output below the folder `$1` with `expected.txt`, whose first line names the output's folder. */
const checkScript = `here=$(cd "$(dirname "$0")/.." && pwd)
output=$(head -n 1 "$here/expected.txt")
valueOf() {
  case $1 in
    *.js) node -p "require('$1').value" ;;
    *.so) python3 -c "import ctypes; print(ctypes.CDLL('$1').value())" ;;
    *) if [ -x "$1" ]; then "$1"; else cat "$1"; fi ;;
  esac
}
report() {
  echo "$output"
  for file in "$(cd "$1" && pwd)/$output"/*; do
    name=\${file##*/}
    [ -d "$file" ] || echo "\${name%.*} $(valueOf "$file")"
  done
}
if report "$1" | diff "$here/expected.txt" -; then echo 'ok 1 output'; else echo 'not ok 1 output'; exit 1; fi
`;

/** The files that all recipes share. The test expects the output of `expected`. */
export function sharedFiles(design: Design, expected: Design): Files {
  const { units, included, flag, schema, output } = expected;
  const values = { ...units, included, flag, ...Object.fromEntries(schema.map((name) => [name, 'generated'])) };
  const lines = Object.entries(values).map(([name, value]) => `${name} ${value}\n`);
  return {
    'schema.txt': `${design.schema.join('\n')}\n`,
    'generate.sh': 'mkdir -p "$1"; for name in $(cat schema.txt); do echo generated > "$1/$name"; done\n',
    'test/check.sh': checkScript,
    'expected.txt': `${output}\n${lines.toSorted().join('')}`,
  };
}
