/** What the words of a step say about it. They can keep a step from running or from counting, and never make it pass. */

/**
 * Tools and scripts name the act: `npm publish`, `./deploy.sh`, `semantic-release`, `docker build --push`. A script can
 * hide it, so the real guard is the sandbox, which has no credentials.
 */
const publishingPatterns = [
  /(?<!tests?[_/])(?:publish|deploy|upload|(?<=[a-z])(?:Publish|Deploy|Upload))(?![a-z]{2})|(?<![\w/]|pre-)push(?![\w/])/,
  /(?<!--|\w|os-|(?:profile|config|mode|target|type|-c)[ =/])release(?:r|:\w+)?(?![\w/=])|goreleaser/,
  /(?:^|[\s(])(?:gh|scp|ssh|codecov|coveralls|goveralls|kubectl)(?:\s|$)|codacy|codecov\.io|(?<!git) apply\b/,
];

/** A path that a tool is given, as in `mypy src/upload`, says nothing about the act. A script that it starts does. */
const pathArgumentPattern =
  /(?<!\b(?:(?:ba|z)?sh|node|python3?|ruby|npx|tsx|run|source|then|do)|=\S{0,200}|^\.) (?!https?:)[^\s/]*\/\S*/g;

export const findPublishingCommand = (commands: string): string | undefined =>
  commands
    .replaceAll('\\\n', ' ')
    .split(/[\n;|]|&&/)
    .map((command) => command.trim().replaceAll(/\s+/g, ' '))
    .filter(
      (command) => !/^echo [^(`]*$|--dry-run|migrate deploy|^cat |\b(?:pip3?|npm|go|cargo) install /.test(command),
    )
    .find((command) => publishingPatterns.some((pattern) => pattern.test(command.replaceAll(pathArgumentPattern, ''))));

const splitCommands = (script: string): readonly string[] =>
  script
    .replaceAll('\\\n', ' ')
    .split(/\n|&&|;/)
    .map((command) => command.trim())
    .filter((command) => !/^(?:$|#)/.test(command));

/** Many Rust projects call `rustup` where others use a setup action. The PC's own toolchain takes its place. */
export const onlySelectsToolchain = (script: string): boolean =>
  splitCommands(script).every((command) => /^rustup (?:default|update|component|self)\b/.test(command));

const installPattern =
  /^cd |^yarn$|^(?:python3? -I?m |uv )?(?:pip3?|pipx|p?npm|yarn|bun|corepack|bundle|gem|composer|poetry|pdm|uv|go|cargo|dotnet|apt(?:-get)?|apk|dnf|brew) (?:-\S+ |tool |mod )*(?:install|ci|i|sync|add|get|download|fetch|restore|enable|update)(?: |$)/;

/** An install prepares a check, and is none itself. */
export const onlyInstalls = (script: string): boolean =>
  splitCommands(script).every((command) => installPattern.test(command));

/** Matches the well-known actions that only prepare a machine or keep its files. Any other may change what passes. */
export const preparingActionPattern =
  /^(?:actions\/(?:setup-\w+|cache(?:\/\w+)?|upload-artifact)|pnpm\/action-setup|astral-sh\/setup-uv|hynek\/setup-cached-uv|oven-sh\/setup-bun|ruby\/setup-ruby|shivammathur\/setup-php|erlef\/setup-beam|gradle\/actions\/setup-gradle|dtolnay\/rust-toolchain|Swatinem\/rust-cache|step-security\/harden-runner)$/i;
