/** The small project that the test adds to the scratch repository, what it asks the agent for, and the scripted agent. */
import type { Files } from './clone.ts';

/** A repository with this file on its default branch may be overwritten. */
export const markerFile = '.issue-mesh-live-test';
export const ciWorkflowName = 'CI';
export const botWorkflowName = 'Bot';
export const botWorkflowPath = '.github/workflows/bot.yml';
/** A push to a branch with this prefix starts the bot's workflow. */
export const botTriggerPrefix = 'start-bot/';
export const dependencyFile = 'dependency-version.txt';

/**
 * CI would wait for a person's approval on a pull request that a workflow has opened, and `peer:merge` accepts no such
 * warning. So the bot skips CI, and the mesh's own test run decides.
 */
export const update = {
  title: 'Update the dependency',
  commitMessage: 'Update the dependency [skip ci]',
  body: 'A harmless update.',
} as const;
export const updateBranchOf = (runId: string): string => `update/${runId}`;

/** Gitea reads `.github/workflows` too. */
const ciWorkflow = `name: ${ciWorkflowName}
on: pull_request
permissions:
  contents: read
jobs:
  test:
    runs-on: ubuntu-latest
    timeout-minutes: 5
    steps:
      - uses: actions/checkout@v4
      - run: npm test
`;

/** A user with one account has no other bot at hand than github-actions[bot]. */
const botWorkflowFor = (defaultBranch: string): string => `name: ${botWorkflowName}
on:
  push:
    branches: ['${botTriggerPrefix}*']
permissions:
  contents: write
  pull-requests: write
jobs:
  update:
    runs-on: ubuntu-latest
    timeout-minutes: 5
    steps:
      - uses: actions/checkout@v4
        with:
          ref: ${JSON.stringify(defaultBranch)}
      - name: Open a pull request
        env:
          GH_TOKEN: \${{ github.token }}
          BASE: ${JSON.stringify(defaultBranch)}
        run: |
          run_id=\${GITHUB_REF_NAME#${botTriggerPrefix}}
          git switch --create "${updateBranchOf('$run_id')}"
          echo "$run_id" > ${dependencyFile}
          git config user.name 'github-actions[bot]'
          git config user.email '41898282+github-actions[bot]@users.noreply.github.com'
          git commit --all --message '${update.commitMessage}'
          git push origin HEAD
          gh pr create --base "$BASE" --head "${updateBranchOf('$run_id')}" --title '${update.title}' --body '${update.body}'
`;

const testFile = (title: string, assertion: string): string => `import assert from "node:assert";
import test from "node:test";
import { greet } from "./greet.js";

test("${title}", () => ${assertion});
`;

export const projectFiles = (defaultBranch: string, isGitHub: boolean): Files => ({
  [markerFile]: 'The live test of issue-mesh replaces all files of a repository that has this file.\n',
  'README.md': '# Scratch repository\n\nThe live test of issue-mesh uses this repository. You can delete it.\n',
  'package.json': `${JSON.stringify({ name: 'greeter', private: true, type: 'module', scripts: { test: 'node --test' } }, null, 2)}\n`,
  'greet.js': 'export const greet = (name) => "Helo, " + name;\n',
  'greet.test.js': testFile('names the person', 'assert.match(greet("Ann"), /Ann/)'),
  [dependencyFile]: '1\n',
  '.github/workflows/ci.yml': ciWorkflow,
  ...(isGitHub && { [botWorkflowPath]: botWorkflowFor(defaultBranch) }),
});

export const issue = {
  title: 'Fix the spelling of the greeting',
  body: '`greet("Ann")` returns `Helo, Ann`. It should return `Hello, Ann`. Add a test in a new file, and leave the existing test as it is.',
} as const;

export const request = { file: 'farewell.txt', text: 'Add the file farewell.txt with the word Goodbye.' } as const;

/** It keeps the agent busy until the stop arrives. */
export const slowRequest = {
  file: 'late.txt',
  text: 'Run `sleep 100` three times in the foreground. Only then add the file late.txt with the word Late.',
} as const;

/** What the scripted agent prints while it works on the slow request. */
export const scriptedProgress = 'Waiting for minute';

/** A shell command. A prompt may repeat earlier requests, so the last request comes first. */
export const scriptedAgent = `case "$(cat)" in
  *${slowRequest.file}*) for minute in $(seq 60); do echo "${scriptedProgress} $minute."; sleep 60; done; echo Late > ${slowRequest.file} ;;
  *${request.file}*) echo Goodbye > ${request.file}; echo 'Added the farewell.' ;;
  *) echo 'export const greet = (name) => "Hello, " + name;' > greet.js
    printf %s '${testFile('spells the greeting', 'assert.equal(greet("Ann"), "Hello, Ann")')}' > spelling.test.js
    echo 'Fixed the spelling, and added a test.' ;;
esac`;
