import { posix } from 'node:path';
import { z } from 'zod';
import { listCompiledCrates } from '../compiled-packages.ts';
import { compiling, createCommand, type Ecosystem } from '../ecosystem.ts';
import { differsIn, fileNamed, sections } from '../file-parts.ts';
import type { Tree } from '../tree.ts';

const cargoSchema = z.object({ workspace: z.object({ exclude: z.array(z.string()).catch([]) }) });
const cargoDefaultsSchema = z.object({ package: z.unknown().optional(), workspace: z.looseObject({}).optional() });
const readCargoWorkspace = async (project: Tree) =>
  cargoSchema.safeParse(await project.readToml('Cargo.toml')).data?.workspace;

/** Without `--workspace`, Cargo tests only the default members, or else the root's own package if there is one. */
async function testsAllCratesByDefault(project: Tree): Promise<boolean> {
  const manifest = cargoDefaultsSchema.safeParse(await project.readToml('Cargo.toml')).data;
  if (manifest?.workspace === undefined) return manifest?.package !== undefined;
  return manifest.package === undefined && !('default-members' in manifest.workspace);
}

export const rust: Ecosystem = {
  name: 'Rust',
  registries: { open: ['index.crates.io', 'static.crates.io'], forSetup: ['static.rust-lang.org'] },
  markerFilePattern: /^Cargo\.toml$/,
  sources: /\.rs$/,
  inputs: /(?:^|\/)(?:Cargo\.(?:toml|lock)|rust-toolchain(?:\.toml)?|\.cargo\/config(?:\.toml)?)$/,
  testFiles: /(?:^|\/)tests(?:\/.*)?\.rs$/,
  inlineTests: /^#\[(?:cfg\(test\)|test)\][^{;]*?\b(?:mod|fn) (\w+)[^{;]*\{$.*?^\}/gms,
  runners: /^(?:cargo|cross)$/,
  ciWords: {
    installers: /cargo/,
    ownInstalls: /cargo (?:fetch|update)|rustup/,
    taskRunners: null,
    testWords: /nextest/,
    lintWords: /clippy/,
    linters: /cargo (?:clippy|fmt|check)/,
    builders: /cargo/,
    builds: /cargo (?:build|doc|test)/,
    setupActions: /dtolnay\/rust-toolchain|Swatinem\/rust-cache/,
    versionKeys: /rust|toolchain/,
  },
  plainCommands: { bareInstalls: null, installs: /cargo fetch/, taskLists: null },
  // cargo, also with `-q`, and nextest.
  failedTestNames: [
    /(?<=^test ).+(?= \.\.\. FAILED$)/,
    /^\S+(?= --- FAILED$)/,
    /(?<=^(?:FAIL|TIMEOUT|SIG[A-Z]+) \[ ?[\d.]+s\] (?:\S+ )+)\S+$/,
  ],
  compileErrorLine: /^error\[E\d{4}\]: /,
  testSettings: [/nextest\.toml/],
  lintSettings: [/\.?(?:clippy|rustfmt)\.toml/],
  sharedFiles: [
    {
      files: fileNamed(/Cargo\.toml/),
      tests: sections(/test|profile\.test/),
      lints: differsIn(sections(/(?:workspace\.)?lints/)),
    },
  ],
  lockFiles: { 'Cargo.lock': { manifest: 'Cargo.toml', manager: 'cargo' } },
  homeCaches: ['.cargo/registry', '.cargo/git'],
  summaryLines: [/(?:^test result: \w+\.|\d+ tests? run:) (?<tests>\d+) passed/],
  skipLines: [/(?:^test result:|\d+ tests? run:) .* (?<skipped>\d+) (?:ignored|skipped)/],
  failLines: [
    /(?:^test result:|\d+ tests? run:) (?=(?:.* (?<failed>\d+) failed)?)(?:.* (?<late>\d+) timed out)?/,
    /^process didn't exit successfully: `\S*target\/.*\(signal: (?<crashed>)/,
  ],
  // With `--no-fail-fast`, the last summary is that of one target, which may have passed.
  failedFileLine: /^error: \d+ targets? failed:$/,
  deselection: { countLine: /^test result: .* (\d+) filtered out/, runLine: /^Finished `?test\b/ },
  // cargo-nextest
  nestedOutput: { start: /^Starting \d+ tests? across \d+ binar/, end: /^Summary \[ ?[\d.]+s\] / },
  installed: ['Cargo.lock'],
  caches: ['target'],
  jobsFillCaches: true,
  listCompiledPackages: listCompiledCrates,
  isSeparateProject: async (inner, outer) => {
    const workspace = await readCargoWorkspace(outer);
    const folder = `${posix.relative(outer.folder, inner.folder)}/`;
    const isExcluded = workspace?.exclude.some((excluded) => folder.startsWith(posix.join(excluded, '/'))) ?? true;
    return isExcluded || (await readCargoWorkspace(inner)) !== undefined;
  },
  findInstallCommand: async (project) => ({
    ...compiling(createCommand(project, 'cargo test --workspace --no-run')),
    outputPath: 'target',
  }),
  findSuites: async (project) => [
    {
      ...createCommand(project, 'cargo test --workspace', 'cargo test --workspace --no-fail-fast'),
      ...((await testsAllCratesByDefault(project)) && { redundantArguments: ['--workspace', '--all'] }),
    },
  ],
};
