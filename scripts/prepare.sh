#!/bin/sh
# npm runs this after `npm ci`, before `npm pack`, and when it installs from git. Versions of npm before 12 then do not
# install what the build needs if the command has `--global`.
if ! [ -d node_modules/rolldown ]; then
  echo 'issue-mesh: the packages that build it are missing. This installs the `peer` command from its git URL:' >&2
  echo '    npm install -g --ignore-scripts "$(npm pack --quiet --foreground-scripts=false git+URL)"' >&2
  echo 'Or, in a clone:' >&2
  echo '    npm ci && npm run install:peer' >&2
  exit 1
fi
if ! node -e 'process.exit(parseInt(process.versions.node) < 26 ? 1 : 0)'; then
  echo 'issue-mesh: this Node is too old. Install Node 26 or later from https://nodejs.org, and run `npm ci` again.' >&2
  exit 1
fi
exec node scripts/build.ts
