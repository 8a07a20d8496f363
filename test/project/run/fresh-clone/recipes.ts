import { join } from 'node:path';
import type { Files } from '../../../agents/support.ts';
import { job, workflow } from '../../support.ts';
import { samples } from '../samples.ts';
import type { Design } from './changes.ts';

/** An ordinary way to build a project. None removes its earlier output, and none needs a registry. */
export interface Recipe {
  /** Programs, or absolute paths of files. */
  readonly needs: readonly string[];
  /** What a person types in a fresh clone. */
  readonly byHand: string;
  readonly files: (design: Design) => Files;
}

const forUnits = ({ units }: Design, toFile: (name: string, value: number) => readonly [string, string]): Files =>
  Object.fromEntries(Object.entries(units).map(([name, value]) => toFile(name, value)));

const npm = (scripts: Readonly<Record<string, string>>, rest: object = {}): Files => ({
  '.gitignore': 'node_modules\ndist\npackage-lock.json\n*.tsbuildinfo\n',
  '.npmrc': 'offline=true\naudit=false\nfund=false\nupdate-notifier=false\n',
  'package.json': JSON.stringify({ name: 'shop', version: '1.0.0', scripts, ...rest }),
});

/** `build.sh FOLDER` copies text files. With `cp -r`, a folder that exists gets a subfolder. */
const copying = (design: Design): Files => ({
  ...forUnits(design, (name, value) => [`units/${name}`, `${value}\n`]),
  'included.txt': `${design.included}\n`,
  'build.sh': `out=$1/${design.output}
mkdir -p "$1" && cp -r units "$out" && sh generate.sh "$out"
[ -e "$out/included" ] || cp included.txt "$out/included"
[ -e "$out/flag" ] || echo ${design.flag} > "$out/flag"
`,
});

const cSources = (design: Design, toCode: (expression: string | number) => string): Files => ({
  ...forUnits(design, (name, value) => [`src/${name}.c`, toCode(value)]),
  'src/included.c': `#include "included.h"\n${toCode('INCLUDED')}`,
  'src/included.h': `#define INCLUDED ${design.included}\n`,
  'src/flag.c': toCode('FLAG'),
});
const toCProgram = (expression: string | number): string =>
  `int printf(const char *, ...);\nint main(void) { printf("%d\\n", ${expression}); return 0; }\n`;

const goProgram = (expression: string | number, declarations = ''): string =>
  `package main\n\nimport "fmt"\n\n${declarations}func main() { fmt.Println(${expression}) }\n`;

const tsc = join(import.meta.dirname, '../../../../node_modules/.bin/tsc');

/** Builds an editable wheel that has the compiled extensions, as maturin and scikit-build do. */
const pythonBackend = `import os, pathlib, subprocess, tempfile, zipfile
def build_editable(wheel_directory, config_settings=None, metadata_directory=None):
    root, name = pathlib.Path(tempfile.mkdtemp()), "shop-1.0-py3-none-any.whl"
    subprocess.run(["sh", "build.sh", root / "shop_native"], check=True)
    info = root / "shop-1.0.dist-info"
    info.mkdir()
    (info / "METADATA").write_text("Metadata-Version: 2.1\\nName: shop\\nVersion: 1.0\\n")
    (info / "WHEEL").write_text("Wheel-Version: 1.0\\nRoot-Is-Purelib: true\\nTag: py3-none-any\\n")
    (info / "RECORD").touch()
    paths = [path.relative_to(root) for path in root.rglob("*") if path.is_file()]
    (info / "RECORD").write_text("".join(f"{path},,\\n" for path in paths))
    with zipfile.ZipFile(os.path.join(wheel_directory, name), "w") as wheel:
        for path in paths: wheel.write(root / path, path)
    return name
`;

export const recipes: Readonly<Record<string, Recipe>> = {
  'a copy step': {
    needs: ['npm'],
    byHand: 'npm run build && npm test',
    files: (design) => ({ ...copying(design), ...npm({ build: 'sh build.sh dist', test: 'sh test/check.sh dist/' }) }),
  },
  tsc: {
    needs: ['npm', tsc],
    byHand: 'npm run build && npm test',
    files: (design) => ({
      ...npm({ build: `tsc && sh generate.sh dist/${design.output}`, test: 'sh test/check.sh dist/' }),
      ...forUnits(design, (name, value) => [`src/${name}.ts`, `export const value = ${value};\n`]),
      'src/included.ts': 'export const value = Included.Value;\n',
      'src/values.d.ts': `declare const enum Included { Value = ${design.included} }\n`,
      'src/flag.ts': 'class Item { field?: number; }\nexport const value = Object.keys(new Item()).length;\n',
      'tsconfig.json': JSON.stringify({
        compilerOptions: {
          incremental: true,
          module: 'nodenext',
          types: [],
          rootDir: 'src',
          outDir: `dist/${design.output}`,
          useDefineForClassFields: design.flag === 1,
        },
      }),
    }),
  },
  'a generator in CI': {
    needs: ['npm'],
    byHand: 'sh build.sh generated && npm test',
    files: (design) => ({
      ...copying(design),
      ...npm({ test: 'sh test/check.sh generated' }),
      ...workflow({ ci: job(['sh build.sh generated', 'npm test']) }),
      '.gitignore': 'generated\n',
    }),
  },
  'an install script': {
    needs: ['npm'],
    byHand: 'npm install && npm test',
    files: (design) => ({
      ...copying(design),
      ...npm({ postinstall: 'sh build.sh node_modules/client', test: 'sh test/check.sh node_modules/client' }),
    }),
  },
  'a workspace': {
    needs: ['npm'],
    byHand: 'npm install && npm run build --workspaces --if-present && npm test -w app',
    files: (design) => ({
      ...copying(design),
      ...npm({}, { private: true, workspaces: ['packages/*'] }),
      'packages/core/package.json': JSON.stringify({
        name: 'core',
        version: '1.0.0',
        main: 'dist/index.js',
        scripts: { build: 'cd ../.. && sh build.sh packages/core/dist' },
      }),
      'packages/app/package.json': JSON.stringify({
        name: 'app',
        version: '1.0.0',
        dependencies: { core: '1.0.0' },
        scripts: { test: 'sh ../../test/check.sh ../../node_modules/core/dist' },
      }),
    }),
  },
  Make: {
    needs: ['make', 'cc'],
    byHand: 'make all && make test',
    files: (design) => ({
      ...cSources(design, toCProgram),
      '.gitignore': 'out\n',
      Makefile: `CFLAGS = -DFLAG=${design.flag}
OUT = out/${design.output}
.PHONY: all test
all: $(patsubst src/%.c,$(OUT)/%,$(wildcard src/*.c))
\tsh generate.sh $(OUT)
$(OUT)/%: src/%.c
\tmkdir -p $(OUT) && $(CC) $(CFLAGS) -o $@ $<
test:
\tsh test/check.sh out
`,
    }),
  },
  CMake: {
    needs: ['cmake', 'make', 'cc'],
    byHand: 'cmake -S . -B build && cmake --build build && cd build && ctest',
    files: (design) => ({
      ...cSources(design, toCProgram),
      'CMakeLists.txt': `cmake_minimum_required(VERSION 3.13)
project(shop C)
set(FLAG ${design.flag} CACHE STRING "")
add_compile_definitions(FLAG=\${FLAG})
set(CMAKE_RUNTIME_OUTPUT_DIRECTORY \${CMAKE_BINARY_DIR}/${design.output})
file(GLOB sources src/*.c)
foreach(source \${sources})
  get_filename_component(name \${source} NAME_WE)
  add_executable(\${name} \${source})
endforeach()
add_custom_target(schema ALL sh generate.sh \${CMAKE_RUNTIME_OUTPUT_DIRECTORY} WORKING_DIRECTORY \${CMAKE_SOURCE_DIR})
enable_testing()
add_test(NAME output COMMAND sh \${CMAKE_SOURCE_DIR}/test/check.sh \${CMAKE_BINARY_DIR})
`,
    }),
  },
  Cargo: {
    needs: ['cargo', 'cc'],
    byHand: 'cargo test',
    files: (design) => ({
      ...copying(design),
      '.gitignore': 'target\nCargo.lock\n',
      'Cargo.toml': '[package]\nname = "shop"\nversion = "1.0.0"\nedition = "2021"\n[lib]\ndoctest = false\n',
      'build.rs': `fn main() {
    let out = std::env::var("OUT_DIR").unwrap();
    assert!(std::process::Command::new("sh").args(["build.sh", &out]).status().unwrap().success());
}
`,
      'src/lib.rs': `#[test]
fn output() {
    assert!(std::process::Command::new("sh").args(["test/check.sh", env!("OUT_DIR")]).status().unwrap().success());
}
`,
    }),
  },
  Go: {
    needs: ['go'],
    byHand: 'go test ./...',
    files: (design) => ({
      ...forUnits(design, (name, value) => [`cmd/${name}/main.go`, goProgram(value)]),
      'cmd/included/main.go': goProgram('included'),
      'cmd/included/values.go': `package main\n\nconst included = ${design.included}\n`,
      'cmd/flag/main.go': goProgram('flag', 'var flag string\n\n'),
      'go.mod': 'module shop\n\ngo 1.19\n',
      'build.sh': `out=$1/${design.output}\nsh generate.sh "$out" && go build -ldflags '-X main.flag=${design.flag}' -o "$out" ./cmd/...\n`,
      'shop_test.go': `package shop

import (
\t"os/exec"
\t"testing"
)

func TestOutput(t *testing.T) {
\tscript := \`out=$(mktemp -d) && trap 'rm -r "$out"' EXIT && sh build.sh "$out" && sh test/check.sh "$out"\`
\tif text, err := exec.Command("sh", "-c", script).CombinedOutput(); err != nil {
\t\tt.Fatal(string(text))
\t}
}
`,
    }),
  },
  'Python with an extension': {
    needs: ['python3', 'cc'],
    byHand:
      'python3 -m venv .venv && .venv/bin/pip install -q --no-index -e . && .venv/bin/python -m unittest discover -s test',
    files: (design) => ({
      ...cSources(design, (expression) => `int value(void) { return ${expression}; }\n`),
      'pyproject.toml': '[build-system]\nrequires = []\nbuild-backend = "backend"\nbackend-path = ["."]\n',
      'requirements.txt': '--no-index\n',
      'backend.py': pythonBackend,
      'build.sh': `out=$1/${design.output}
sh generate.sh "$out"
for source in src/*.c; do cc -shared -fPIC -DFLAG=${design.flag} -o "$out/$(basename "$source" .c).so" "$source" || exit; done
`,
      'test/test_output.py': `import subprocess, sysconfig, unittest
class Output(unittest.TestCase):
    def test_output(self):
        subprocess.run(["sh", "test/check.sh", sysconfig.get_path("purelib") + "/shop_native"], check=True)
`,
    }),
  },
  Maven: {
    needs: samples.Maven?.needs ?? [],
    byHand: 'sh generate.sh generated && mvn --batch-mode test',
    files: (design) => {
      const toResource = (folder: string): string =>
        `<resource><directory>${folder}</directory><targetPath>${design.output}</targetPath><filtering>true</filtering></resource>`;
      return {
        ...forUnits(design, (name, value) => [`units/${name}`, `${value}\n`]),
        ...workflow({ ci: job(['sh generate.sh generated', 'mvn test']) }),
        '.gitignore': 'target\ngenerated\n',
        '.mvn/maven.config': `${samples.Maven?.files['.mvn/maven.config']}`,
        '.mvn/settings.xml': samples.Maven?.files['.mvn/settings.xml'] ?? '',
        'pom.xml': `${samples.Maven?.files['pom.xml']}`
          .replace('<properties>', `<properties><flag>${design.flag}</flag>`)
          .replace('<build>', `<build><resources>${toResource('units')}${toResource('generated')}</resources>`),
        'units/flag': `\${flag}\n`,
        'src/main/java/Values.java': `class Values { static final int INCLUDED = ${design.included}; }\n`,
        'src/test/java/OutputTest.java': `public class OutputTest {
  @org.junit.Test public void output() throws Exception {
    String write = "echo " + Values.INCLUDED + " > target/classes/$(head -n 1 expected.txt)/included";
    org.junit.Assert.assertEquals(0, new ProcessBuilder("sh", "-c", write + "; sh test/check.sh target/classes").start().waitFor());
  }
}
`,
      };
    },
  },
};
