import { alwaysSeparate, createCommand, type Ecosystem } from '../ecosystem.ts';

export const ruby: Ecosystem = {
  name: 'Ruby',
  registries: { forOwnProjects: ['rubygems.org', 'index.rubygems.org'] },
  markerFilePattern: /^Gemfile$/,
  sources: /\.rb$/,
  inputs: /(?:^|\/)(?:Gemfile(?:\.lock)?|\.ruby-version)$|\.gem(?:spec)?$/,
  // Also `lib/shop/version`, because the lock file has the gem's own version.
  includePattern:
    /\b(?:eval_gemfile|instance_eval|require_relative|load|read|file:)\b[^\n"']{0,80}["']([^\n"']+)|\brequire ["']([^\n"']*version)["']/g,
  testFiles: /(?:_spec|_test|\btest_[^/]*)\.rb$/,
  inlineTests: null,
  runners: /^(?:bundle|rake|rails|rspec|ruby)$/,
  ciWords: {
    installers: /bundle|gem/,
    ownInstalls: /bundle (?:install|sync|config|info)|gem (?:install bundler|update)/,
    taskRunners: /rake/,
    testWords: /rspec/,
    lintWords: /rubocop|brakeman/,
    linters: /rubocop|ruby -c(?= )/,
    builders: null,
    builds: null,
    setupActions: /ruby\/setup-ruby/,
    versionKeys: /ruby/,
  },
  plainCommands: { bareInstalls: /bundle install/, installs: null, taskLists: /rake|rails/ },
  testSettings: [/\.rspec|Rakefile/],
  lintSettings: [/\.rubocop\w*\.yml/],
  lockFiles: { 'Gemfile.lock': { manifest: 'Gemfile', manager: 'bundle' } },
  ignored: ['.bundle', 'vendor/bundle'],
  homeCaches: ['.bundle/cache'],
  summaryLines: [
    /^(?<tests>\d+) examples?, (?<failed>\d+) failures?(?:, (?<skipped>\d+) pending)?/,
    /^(?<tests>\d+) runs, \d+ assertions, (?<failed>\d+) failures, (?<errors>\d+) errors, (?<skipped>\d+) skips/,
  ],
  installed: ['.bundle', 'vendor/bundle', 'Gemfile.lock'],
  isSeparateProject: alwaysSeparate,
  // Only root can write to the system's gem folder. Go would take the usual `vendor/bundle` for its own `vendor/`.
  findInstallCommand: async (project) => ({
    ...createCommand(project, 'bundle install', 'bundle config set --local path .bundle && bundle install'),
    isUnlocked: !project.has('Gemfile.lock'),
    fallbacks: [
      createCommand(project, 'bundle install --local', 'bundle config unset --local path && bundle install --local'),
    ],
  }),
  findSuites: async (project) => {
    const hasSpecs = project.pathsMatching(/^spec\/.*_spec\.rb$/).length > 0;
    const hasTests = project.pathsMatching(/^test\/.*(?:_test\.rb|\btest_[^/]*\.rb)$/).length > 0;
    const runner = project.has('bin/rails') ? 'ruby bin/rails test' : 'rake test';
    return [
      ...(hasSpecs ? [createCommand(project, 'bundle exec rspec')] : []),
      ...(hasTests && project.has('Rakefile') ? [createCommand(project, `bundle exec ${runner}`)] : []),
    ];
  },
};
