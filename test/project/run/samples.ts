import type { Files } from '../../agents/support.ts';

/** A project without dependencies from a registry. Its `source` doubles a number with `* 2`, and a test checks that. */
export interface Sample {
  /** Programs, or absolute paths of files. */
  readonly needs: readonly string[];
  /** A shell command that succeeds if they are usable. */
  readonly probe?: string;
  readonly source: string;
  readonly files: Files;
}

/** A workspace whose second member tests the first. */
const workspace = (manager: string, more: Files, probe?: string): Sample => ({
  needs: [manager],
  ...(probe !== undefined && { probe }),
  source: 'packages/core/index.js',
  files: {
    '.npmrc': 'offline=true\naudit=false\nupdate-notifier=false\nlink-workspace-packages=true\n',
    'package.json': JSON.stringify({ private: true, workspaces: ['packages/*'] }),
    'packages/core/package.json': JSON.stringify({ name: 'core', version: '1.0.0' }),
    'packages/core/index.js': 'exports.twice = (n) => n * 2;',
    'packages/app/package.json': JSON.stringify({
      name: 'app',
      version: '1.0.0',
      dependencies: { core: '1.0.0' },
      scripts: { test: 'node --test' },
    }),
    'packages/app/a.test.js':
      "require('node:test')('twice', () => require('node:assert').equal(require('core').twice(3), 6));",
    ...more,
  },
});

const python = {
  'src/count/__init__.py': 'def twice(n):\n    return n * 2\n',
  'tests/test_count.py':
    'import unittest, count\nclass T(unittest.TestCase):\n    def test_twice(self):\n        self.assertEqual(count.twice(3), 6)\n',
};

const pyproject = '[project]\nname = "count"\nversion = "1.0.0"\nrequires-python = ">=3.9"\n';
/** Without a build backend from an index, the package is not installed, so it lies at the top. */
const lockedPython = (tool: string, lock: string, settings = ''): Sample => ({
  needs: [tool, 'python3'],
  source: 'count.py',
  files: {
    'count.py': python['src/count/__init__.py'],
    'tests/test_count.py': python['tests/test_count.py'],
    'pyproject.toml': pyproject + settings,
    [`${tool}.lock`]: lock,
  },
});

const java = {
  'src/main/java/Count.java': 'public class Count { static int twice(int n) { return n * 2; } }',
  'src/test/java/CountTest.java':
    'public class CountTest { @org.junit.Test public void twice() { org.junit.Assert.assertEquals(6, Count.twice(3)); } }',
};
/** Debian's packages provide the plugins and JUnit here. */
const debianRepository = '/usr/share/maven-repo';
const plugin = (name: string, version: string): string =>
  `<plugin><artifactId>maven-${name}-plugin</artifactId><version>${version}</version></plugin>`;

const c =
  '#include <stdio.h>\nstatic int twice(int n) { return n * 2; }\nint main(void) { return twice(3) == 6 ? 0 : puts("FAIL twice") >= 0; }';

export const samples: Readonly<Record<string, Sample>> = {
  npm: workspace('npm', {}),
  pnpm: workspace('pnpm', {
    'pnpm-workspace.yaml': "packages: ['packages/*']\nlinkWorkspacePackages: true\nupdateNotifier: false\n",
  }),
  Yarn: workspace(
    'yarn',
    { 'yarn.lock': '', '.yarnrc.yml': 'nodeLinker: node-modules\nenableNetwork: false\n' },
    'yarn --version | grep -v ^1',
  ),
  'Yarn 1': workspace(
    'yarn',
    { 'yarn.lock': '', '.yarnrc': 'disable-self-update-check true\n' },
    'yarn --version | grep ^1',
  ),
  Bun: workspace('bun', { 'bun.lock': '' }),
  unittest: { needs: ['python3'], source: 'src/count/__init__.py', files: python },
  pytest: {
    needs: ['pytest'],
    probe: 'pytest --version',
    source: 'src/count/__init__.py',
    // A requirement that no installer accepts, so that this PC's own pytest runs and no index is asked.
    files: { ...python, 'pytest.ini': '', 'requirements.txt': '--no-such-option' },
  },
  uv: lockedPython(
    'uv',
    'version = 1\nrevision = 3\nrequires-python = ">=3.9"\n\n[[package]]\nname = "count"\nversion = "1.0.0"\nsource = { virtual = "." }\n',
  ),
  Poetry: lockedPython(
    'poetry',
    'package = []\n\n[metadata]\nlock-version = "2.1"\npython-versions = ">=3.9"\ncontent-hash = "356ea28cc0a224833d10ed4e84359208ee6800e346fb0b9d2f6e4702658123d1"\n',
    '[tool.poetry]\npackage-mode = false\n',
  ),
  PDM: lockedPython(
    'pdm',
    '[metadata]\ngroups = ["default"]\nstrategy = ["inherit_metadata"]\nlock_version = "4.5.0"\ncontent_hash = "sha256:d3007c65cf6f599df32770f1bb58581b12054c3fa0d167035d674644a49fb97b"\n[[metadata.targets]]\nrequires_python = ">=3.9"\n',
    '[tool.pdm]\ndistribution = false\n',
  ),
  Cargo: {
    needs: ['cargo', 'cc'],
    probe: 'cargo --version',
    source: 'core/src/lib.rs',
    files: {
      'Cargo.toml': '[package]\nname = "app"\nversion = "1.0.0"\n[workspace]\nmembers = ["core"]\n',
      'src/lib.rs': '',
      'core/Cargo.toml': '[package]\nname = "count"\nversion = "1.0.0"\n',
      'core/src/lib.rs': 'pub fn twice(n: i32) -> i32 { n * 2 }\n#[test]\nfn works() { assert_eq!(twice(3), 6); }',
    },
  },
  Go: {
    needs: ['go'],
    source: 'count.go',
    files: {
      'go.mod': 'module example.test/count\ngo 1.19\n',
      'count.go': 'package count\nfunc Twice(n int) int { return n * 2 }\n',
      'a_test.go': 'package count\nimport "testing"\nfunc TestNothing(t *testing.T) {}\n',
      'app/go.mod':
        'module example.test/app\ngo 1.19\nrequire example.test/count v0.0.0\nreplace example.test/count => ../\n',
      'app/a_test.go':
        'package app\nimport ("testing"; "example.test/count")\nfunc TestTwice(t *testing.T) { if count.Twice(3) != 6 { t.Fail() } }\n',
    },
  },
  Maven: {
    needs: [
      'mvn',
      'javac',
      `${debianRepository}/org/apache/maven/plugins/maven-surefire-plugin/2.22.3`,
      `${debianRepository}/org/apache/maven/plugins/maven-compiler-plugin/3.10.1`,
    ],
    source: 'src/main/java/Count.java',
    files: {
      ...java,
      '.mvn/maven.config': '--settings\n.mvn/settings.xml\n--lax-checksums\n',
      // Java takes the home from the user's account, and the tests have another one.
      '.mvn/settings.xml': `<settings><localRepository>\${env.HOME}/.m2/repository</localRepository>
        <mirrors><mirror><id>debian</id><mirrorOf>*</mirrorOf>
        <url>file://${debianRepository}</url></mirror></mirrors></settings>`,
      'pom.xml': `<project><modelVersion>4.0.0</modelVersion><groupId>a</groupId><artifactId>a</artifactId><version>1</version>
        <properties><maven.compiler.source>8</maven.compiler.source><maven.compiler.target>8</maven.compiler.target></properties>
        <dependencies><dependency><groupId>junit</groupId><artifactId>junit</artifactId><version>4.x</version></dependency></dependencies>
        <build><plugins>${plugin('resources', '3.3.0')}${plugin('compiler', '3.10.1')}${plugin('surefire', '2.22.3')}</plugins></build></project>`,
    },
  },
  Gradle: {
    needs: ['gradle', 'javac', '/usr/share/java/junit4.jar'],
    source: 'src/main/java/Count.java',
    files: {
      ...java,
      'build.gradle':
        "apply plugin: 'java'\ndependencies { testImplementation files('/usr/share/java/junit4.jar', '/usr/share/java/hamcrest.jar') }",
    },
  },
  CMake: {
    needs: ['cmake', 'cc', 'make'],
    source: 'check.c',
    files: {
      'CMakeLists.txt':
        'cmake_minimum_required(VERSION 3.10)\nproject(a C)\nenable_testing()\nadd_executable(a check.c)\nadd_test(NAME a COMMAND a)',
      'check.c': c,
    },
  },
  Make: { needs: ['make', 'cc'], source: 'a.c', files: { Makefile: 'check:\n\tcc -o a a.c && ./a\n', 'a.c': c } },
  Bundler: {
    needs: ['bundle', 'rake'],
    source: 'lib/count.rb',
    files: {
      Gemfile: "gem 'rake'",
      Rakefile: "require 'rake/testtask'\nRake::TestTask.new { |t| t.pattern = 'test/*_test.rb' }",
      'lib/count.rb': 'def twice(n) = n * 2',
      'test/count_test.rb': "require 'count'\nabort 'not ok twice' if twice(3) != 6",
    },
  },
  Composer: {
    needs: ['composer', 'phpunit'],
    source: 'src/count.php',
    files: {
      'composer.json': JSON.stringify({
        autoload: { files: ['src/count.php'] },
        repositories: [{ 'packagist.org': false }],
      }),
      'phpunit.xml':
        '<phpunit bootstrap="vendor/autoload.php"><testsuites><testsuite name="a"><directory>tests</directory></testsuite></testsuites></phpunit>',
      'src/count.php': '<?php function twice($n) { return $n * 2; }',
      'tests/CountTest.php':
        '<?php class CountTest extends PHPUnit\\Framework\\TestCase { function testTwice() { $this->assertSame(6, twice(3)); } }',
    },
  },
  '.NET': {
    needs: ['dotnet'],
    probe: 'dotnet --list-sdks | grep ^10',
    source: 'Program.cs',
    files: {
      'nuget.config': '<configuration><packageSources><clear /></packageSources></configuration>',
      'Program.cs':
        'static int Twice(int n) => n * 2;\nif (Twice(3) != 6) System.Console.WriteLine("Failed Twice [1 ms]");\nreturn Twice(3) - 6;',
      // Test frameworks come from NuGet. Instead, the target that `dotnet test` calls runs the program.
      'Count.Tests.csproj': `<Project><Import Project="Sdk.props" Sdk="Microsoft.NET.Sdk" />
        <PropertyGroup><TargetFramework>net10.0</TargetFramework><OutputType>Exe</OutputType><IsTestProject>true</IsTestProject></PropertyGroup>
        <Import Project="Sdk.targets" Sdk="Microsoft.NET.Sdk" />
        <Target Name="VSTest" DependsOnTargets="Build"><Exec Command="dotnet $(TargetPath)" /></Target></Project>`,
    },
  },
  Mix: {
    needs: ['mix'],
    source: 'test/count_test.exs',
    files: {
      'mix.exs': 'defmodule A.MixProject do\n  use Mix.Project\n  def project, do: [app: :a, version: "1.0.0"]\nend',
      'test/test_helper.exs': 'ExUnit.start()',
      'test/count_test.exs': 'defmodule CountTest do\n  use ExUnit.Case\n  test "twice", do: assert(3 * 2 == 6)\nend',
    },
  },
};
