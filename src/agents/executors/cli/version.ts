import type { Ran } from '../../../base/run.ts';
import type { Unusable } from '../executor.ts';

/** An agent's CLI, as its maker calls it. */
export interface Product {
  readonly name: string;
  /** The name of its program. */
  readonly program: string;
  /** The variable with which a person chooses the program's file. */
  readonly variable: string;
  /** The command that installs it. */
  readonly install: string;
  /** The command that updates it. */
  readonly update: string;
  /** The first version that passes the tests with the real CLI, such as `2.1.300`. */
  readonly oldest: string;
  /** The minor version up to which it was tested. Patches come out daily and need no word. */
  readonly tested: readonly [major: number, minor: number];
}

/** Reads the answer to `--version`. */
export function versionIn(product: Product, file: string, told: Ran): string | Unusable {
  const { name, oldest } = product;
  const [version] = /\d+\.\d+\.\d+\S*/.exec(told.stdout) ?? [];
  if (!told.failed && version !== undefined) {
    const isOld = version.localeCompare(oldest, 'en', { numeric: true }) < 0;
    return isOld ? unfit(product, `${name} ${version} is older than ${oldest}`) : version;
  }
  const said = (told.stderr || told.stdout).trim().split('\n').at(-1) ?? '';
  return { problem: `\`${file} --version\` fails (${said.slice(0, 200)})`, fixes: [`reinstall ${name}`] };
}

/** This version cannot run agents, but another one can. */
export const unfit = ({ name, update }: Product, problem: string): Unusable => ({
  problem,
  fixes: [`update ${name}`],
  how: update,
});

/** Warns once of each version that is newer than all that were tested. `warned` remembers them. */
export function newerWarnings({ name, tested }: Product, version: string, warned: Set<string>): readonly string[] {
  const [major = 0, minor = 0] = version.split('.').map(Number);
  const isNewer = major > tested[0] || (major === tested[0] && minor > tested[1]);
  if (!isNewer || warned.has(version)) return [];
  warned.add(version);
  return [`${name} ${version} is newer than this version of issue-mesh, which may not know it well`];
}
