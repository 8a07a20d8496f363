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
# npm leaves out rolldown's native part if it takes the running Node for too old.
if ! node -e 'import("rolldown").then(() => process.features.typescript || process.exit(1), () => process.exit(1))' 2>/dev/null; then
  echo 'issue-mesh: the build does not start with this Node. Install Node 22.17 or later from https://nodejs.org, and run `npm ci` again.' >&2
  exit 1
fi
exec node scripts/build.ts
