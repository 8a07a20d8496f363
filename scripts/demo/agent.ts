/**
 * The demo's agent: a script, not a model. Each sample issue says what to replace, and which test to add. The agent
 * does that, slowly enough to watch. It has a plan in parts for one issue, and writes any other prompt into a file.
 */
import { appendFileSync, readFileSync, writeFileSync } from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';

const stepMs = Number(process.argv[2] ?? 400);

const featurePlan = `## Part 1: Compute the shipping
Specialty: backend

Create src/shipping.js with \`export const shipping = (price) => (price < 50 ? 5 : 0);\`.

## Part 2: Explain it on a page
Specialty: frontend

Create web/shipping.html with \`<p>Orders of 50 € or more ship for free.</p>\`.

## Part 3: Test the limit
Specialty: testing
After: 1

Create test/shipping.test.js with \`import assert from 'node:assert'; import { shipping } from '../src/shipping.js'; assert(!shipping(50));\`.`;

async function replace(file: string, before: string, after: string): Promise<void> {
  console.log(`reading ${file}`);
  await delay(stepMs);
  const lines = readFileSync(file, 'utf8').split('\n');
  const found = lines.findIndex((line) => line.includes(before));
  const line = lines[found];
  if (line === undefined) {
    if (!lines.some((one) => one.includes(after))) {
      console.error(`${file} does not contain ${before}`);
      process.exit(1);
    }
    console.log(`${file} is already correct: an earlier attempt has changed it`);
  } else {
    console.log(`changing line ${found + 1} of ${file}`);
    await delay(stepMs);
    const changed = line.replace(before, () => after);
    writeFileSync(file, lines.with(found, changed).join('\n'));
    console.log(`- ${line.trim()}\n+ ${changed.trim()}`);
  }
}

async function addTest(file: string, name: string, assertion: string): Promise<void> {
  console.log(`writing a test into ${file}`);
  await delay(stepMs);
  const test = `\ntest('${name}', () => {\n  ${assertion};\n});\n`;
  // An earlier attempt may have added it.
  if (!readFileSync(file, 'utf8').includes(test)) appendFileSync(file, test);
}

async function write(prompt: string): Promise<void> {
  console.log('this agent is a script, not a model: writing the prompt into prompt.md');
  await delay(stepMs);
  writeFileSync('prompt.md', `${prompt}\n`);
}

async function create(file: string, text: string): Promise<void> {
  console.log(`writing ${file}`);
  await delay(3 * stepMs);
  writeFileSync(file, `${text}\n`);
  console.log(`done: ${file}`);
}

const task: { readonly prompt: string; readonly afterParts?: boolean } = JSON.parse(
  readFileSync(process.env.PEER_TASK_FILE ?? '', 'utf8'),
);
const [, file, before, after] = /In (\S+), replace `([^`]+)` with `([^`]+)`/.exec(task.prompt) ?? [];
const [, testFile, name, assertion] = /In (\S+), add the test "([^"]+)" with `([^`]+)`/.exec(task.prompt) ?? [];
const [, newFile, text] = /^Create (\S+) with `([^`]+)`/.exec(task.prompt) ?? [];
if (task.afterParts) console.log('NOTHING TO DO: The rule, the page and the test are there.');
else if (newFile !== undefined && text !== undefined) await create(newFile, text);
else if (task.prompt.includes('three pull requests, please')) console.log(`PLAN:\n${featurePlan}`);
else if (file === undefined && testFile === undefined) await write(task.prompt);
else {
  if (file && before && after) await replace(file, before, after);
  if (testFile && name && assertion) await addTest(testFile, name, assertion);
  console.log(`done: ${[file, testFile].filter(Boolean).join(', ')}`);
}
