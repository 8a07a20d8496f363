/**
 * The registries that builds and tests download from. Anyone with an account can also upload to them. This list is
 * therefore a convenience: it limits where an agent can connect, but cannot prevent it from leaking data.
 */
export const registries: readonly string[] = [
  // npm, Yarn
  'registry.npmjs.org',
  'registry.yarnpkg.com',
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
  // NuGet
  'api.nuget.org',
];
