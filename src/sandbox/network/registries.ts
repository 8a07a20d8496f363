/**
 * The package registries that builds and tests may download from. Anyone with an account can also upload to them, so
 * this list limits where an agent can connect but cannot prevent data leaks.
 */
export const defaultRegistryHosts: readonly string[] = [
  // npm, Yarn
  'registry.npmjs.org',
  'registry.yarnpkg.com',
  // corepack: Yarn 2 and later
  'repo.yarnpkg.com',
  // node-gyp: the headers for native modules
  'nodejs.org',
  // `next build`: the style sheets and the files of `next/font/google`
  'fonts.googleapis.com',
  'fonts.gstatic.com',
  // PyPI: the index and the files
  'pypi.org',
  'files.pythonhosted.org',
  // crates.io: the sparse index and the files
  'index.crates.io',
  'static.crates.io',
  // Go modules: the proxy and the checksums
  'proxy.golang.org',
  'sum.golang.org',
  // RubyGems
  'rubygems.org',
  'index.rubygems.org',
  // Maven Central
  'repo.maven.apache.org',
  'repo1.maven.org',
  // Gradle's plugins
  'plugins.gradle.org',
  'plugins-artifacts.gradle.org',
  // Packagist
  'repo.packagist.org',
  // Hex: the packages, and the Hex client
  'repo.hex.pm',
  'builds.hex.pm',
  // NuGet
  'api.nuget.org',
];
