/** A repository, and what a person types in it. */
export interface BenchProject {
  readonly name: string;
  /** Installs the dependencies in a new clone. */
  readonly install: string;
  /** Builds from the start and tests, after a pull and a change. Dependencies and the caches of Go and ccache stay. */
  readonly test: string;
  /** The source files that somebody else and the agent change. Each gets a `//` comment. */
  readonly movedFile: string;
  readonly editedFile: string;
  /** Shell lines that add a function to `editedFile`, and its test to the existing `file`. */
  readonly testEdit?: { readonly file: string; readonly line: string };
  /** The most time of a task, compared with by hand: from a slow agent's end, and in all with an instant agent. */
  readonly aims?: { readonly slow: number; readonly instant: number };
}

export interface GeneratedProject extends BenchProject {
  readonly files: Readonly<Record<string, string>>;
  /** Makes the files that are not text, before the first commit. */
  readonly pack?: string;
}

const range = (count: number): readonly number[] => Array.from({ length: count }, (_, i) => i);
const npmrc = 'offline=true\naudit=false\nfund=false\nupdate-notifier=false\n';

/** `scale` is 1 for the full size. */
export const generateProjects = (scale: number): readonly GeneratedProject[] => [
  manyFiles(20_000 * scale, 150_000 * scale),
  cmake(200 * scale),
  cargo(5),
  monorepo(20),
];

function manyFiles(tracked: number, installed: number): GeneratedProject {
  const install = `const fs = require('node:fs');
    for (let p = 0; p < ${installed / 15}; p++) {
      fs.mkdirSync('p' + p, { recursive: true });
      for (let f = 0; f < 15; f++) fs.writeFileSync('p' + p + '/' + f + '.js', 'exports.n = ' + f + ';' + ' '.repeat(2000));
    }`;
  const sources = range(tracked).map((i) => [`src/${Math.floor(i / 20)}/${i}.js`, `exports.n = ${i};\n`]);
  return {
    name: `${tracked} + ${installed} files`,
    install: 'npm install --no-package-lock',
    test: 'npm test',
    pack: 'tar czf large.tgz package && rm -r package',
    movedFile: 'src/0/0.js',
    editedFile: 'src/0/1.js',
    testEdit: {
      file: 'a.test.js',
      line: `echo 'exports.added = 1;' >> src/0/1.js && echo "require('node:test')('added', (t) => t.assert.ok(require('./src/0/1.js').added));" >> a.test.js`,
    },
    aims: { slow: 3, instant: 7 },
    files: {
      ...Object.fromEntries(sources),
      '.gitignore': 'node_modules\n',
      '.npmrc': npmrc,
      'package.json': JSON.stringify({
        scripts: { test: 'node --test a.test.js' },
        dependencies: { large: 'file:large.tgz' },
      }),
      'package/package.json': JSON.stringify({ name: 'large', version: '1.0.0', scripts: { install: 'node make.js' } }),
      'package/make.js': install,
      'a.test.js': `require('node:test')('it loads', () => ['large/p1/1.js', './src/0/1.js'].forEach(require));`,
    },
  };
}

function cmake(units: number): GeneratedProject {
  const sources = range(units).map((i) => [
    `u${i}.c`,
    `#include <stdio.h>\nint f${i}(void) { return puts("${i}"); }\n`,
  ]);
  const lists = [
    'cmake_minimum_required(VERSION 3.10)',
    'project(w C)',
    `add_executable(w test/main.c ${sources.map(([name]) => name).join(' ')})`,
    'enable_testing()',
    'add_test(NAME w COMMAND w)',
  ];
  return {
    name: `CMake, ${units} units`,
    install: 'true',
    test: [
      'export PATH=/usr/lib/ccache:$PATH CCACHE_NODIRECT=1 CCACHE_DIR=$PWD/.git/ccache',
      'rm -rf build && cmake -S . -B build',
      'cmake --build build --parallel "$(getconf _NPROCESSORS_ONLN)" && cd build && ctest',
    ].join(' && '),
    movedFile: 'u0.c',
    editedFile: 'u1.c',
    testEdit: {
      file: 'test/main.c',
      line: "echo 'int added(void) { return 0; }' >> u1.c && echo 'int added(void); int main(void) { return added(); }' > test/main.c",
    },
    aims: { slow: 1.3, instant: 2.4 },
    files: {
      ...Object.fromEntries(sources),
      '.gitignore': 'build\n',
      'test/main.c': 'int main(void) { return 0; }\n',
      'CMakeLists.txt': lists.join('\n'),
    },
  };
}

/** All other crates depend on the first. */
function cargo(crates: number): GeneratedProject {
  const members = range(crates).flatMap((i) => {
    const dependencies = i === 0 ? '' : '[dependencies]\nc0 = { path = "../c0" }\n';
    const functions = range(100).map((f) => `pub fn f${f}(n: u32) -> String { format!("{}", n + ${f}) }\n`);
    return [
      [`c${i}/Cargo.toml`, `[package]\nname = "c${i}"\nversion = "1.0.0"\nedition = "2021"\n${dependencies}`],
      [`c${i}/src/lib.rs`, `${functions.join('')}#[test]\nfn adds() { assert_eq!(f1(1), "2"); }\n`],
    ];
  });
  return {
    name: `Cargo, ${crates} crates`,
    install: 'true',
    test: 'rm -rf target && cargo test --workspace',
    movedFile: 'c1/src/lib.rs',
    editedFile: 'c2/src/lib.rs',
    testEdit: {
      file: 'c2/tests/all.rs',
      line: "echo 'pub fn added() {}' >> c2/src/lib.rs && echo '#[test] fn added() { c2::added(); }' >> c2/tests/all.rs",
    },
    aims: { slow: 1.4, instant: 2.5 },
    files: {
      ...Object.fromEntries(members),
      'c2/tests/all.rs': '#[test]\nfn adds() { assert_eq!(c2::f2(1), "3"); }\n',
      '.gitignore': 'target\nCargo.lock\n',
      'Cargo.toml': `[workspace]\nresolver = "2"\nmembers = ${JSON.stringify(range(crates).map((i) => `c${i}`))}\n`,
    },
  };
}

/** All other packages depend on the first. */
function monorepo(packages: number): GeneratedProject {
  const scripts = {
    build: `node -e "fs.cpSync('src', 'dist', { recursive: true })"`,
    test: 'node index.test.js && echo ok 1',
  };
  const members = range(packages).flatMap((i) => {
    const dependencies = i === 0 ? {} : { p0: '1.0.0' };
    const manifest = { name: `p${i}`, version: '1.0.0', main: 'dist/index.js', dependencies, scripts };
    return [
      [`packages/p${i}/package.json`, JSON.stringify(manifest)],
      [`packages/p${i}/index.test.js`, "require('./dist');\n"],
      [`packages/p${i}/src/index.js`, i === 0 ? 'exports.n = 0;\n' : "require('p0');\n"],
    ];
  });
  return {
    name: `${packages} packages`,
    install: 'npm install --no-package-lock',
    test: 'rm -rf packages/*/dist && npm run build --workspaces && npm test -w p2',
    movedFile: 'packages/p1/src/index.js',
    editedFile: 'packages/p2/src/index.js',
    testEdit: {
      file: 'packages/p2/index.test.js',
      line: `echo 'exports.added = () => {};' >> packages/p2/src/index.js && echo "require('./dist').added();" >> packages/p2/index.test.js`,
    },
    aims: { slow: 1.5, instant: 2.8 },
    files: {
      ...Object.fromEntries(members),
      '.gitignore': 'node_modules\ndist\n',
      '.npmrc': npmrc,
      'package.json': JSON.stringify({ private: true, workspaces: ['packages/*'] }),
    },
  };
}
