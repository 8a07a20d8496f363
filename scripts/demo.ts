/**
 * Shows the main use on this machine: five peers in five processes, a fake GitHub over real HTTP with a real git
 * server, three issues, a fourth in parts, and workers that are killed. Everything is in one temporary folder and ends
 * with the script, or with Ctrl-C. `--keep` leaves the peers running until then. `--json` prints only one line of JSON;
 * with `--keep`, the commands to look around with follow on stderr.
 */
import type { TaskJson } from '../test/support/mesh.ts';
import { connectPeers, type Discovery } from './demo/connect.ts';
import { demoFlags } from './demo/flags.ts';
import { type DemoMesh, openDemoMesh } from './demo/mesh.ts';
import { keepText, nextText } from './demo/next.ts';
import { solveInParts } from './demo/parts.ts';
import { type SampleIssue, sampleIssues } from './demo/sample.ts';
import { signalled } from './demo/signalled.ts';
import { nameOf, solve } from './demo/solve.ts';

const flags = demoFlags();
/** `npm run demo --json` gives the flag to npm, which then prints its own lines on stderr, too. */
const isJson = flags.json || process.env.npm_config_json === 'true';
const say = (text = ''): void => void (isJson || process.stdout.write(`${text}\n`));

const solvedIssues = sampleIssues.slice(0, 3);

const noMdnsText = `The peers cannot find each other over mDNS. A VPN, a firewall or macOS's Local Network permission may block multicast.
The demo gives them each other's addresses instead, as \`peer start --peer ADDRESS\` does on your PCs.`;

interface Finished {
  readonly issue: SampleIssue;
  readonly task: TaskJson;
}

async function show(demo: DemoMesh): Promise<void> {
  const { mesh, github } = demo;
  const begun = performance.now();
  say('\n── Peers ──');
  const discovery = await connectPeers(mesh, () => say(noMdnsText));
  for (const peer of mesh.peers) say(`${peer.name.padEnd(12)} ${peer.id}`);
  say(discovery === 'mdns' ? 'They have found each other over mDNS.' : 'They are connected over 127.0.0.1.');

  const finished: Finished[] = [];
  for (const issue of solvedIssues) {
    // The README's picture shows this issue.
    const killsWorker = issue === solvedIssues[0];
    finished.push({ issue, task: await solve(demo, issue, killsWorker, say) });
    if (!killsWorker) continue;
    await mesh.makeWhole();
    say('\nThe killed peer has been started again.');
  }

  const parts = await solveInParts(demo, say);

  say('\n── Pull requests ──');
  const pulls = github.pulls();
  for (const pull of pulls) say(`#${pull.number} ${pull.title}  (${pull.head} → ${pull.base})`);
  const perIssue = Object.fromEntries(
    solvedIssues.map(({ number }) => [number, pulls.filter(({ head }) => head === `peer/issue-${number}`).length]),
  );
  const wrong = Object.entries(perIssue).filter(([, count]) => count !== 1);
  if (wrong.length > 0) throw new Error(`expected one pull request per issue, found ${JSON.stringify(perIssue)}`);
  say(
    `\nDone in ${((performance.now() - begun) / 1_000).toFixed(1)} s: one pull request for each issue and each part.`,
  );
  if (isJson) console.log(JSON.stringify(summary(demo, discovery, finished, perIssue, parts)));
  // Also starts the killed peer again.
  if (flags.keep) await mesh.makeWhole();
}

const taskSummary = (mesh: DemoMesh['mesh'], task: TaskJson) => ({
  id: task.id,
  key: task.key,
  worker: nameOf(mesh, task.worker),
  attempts: task.attempt,
  pullRequest: task.result?.pullRequest?.url ?? null,
  proof: task.result?.proof ?? null,
});

const summary = (
  { mesh }: DemoMesh,
  discovery: Discovery,
  finished: readonly Finished[],
  pullRequestsPerIssue: Readonly<Record<string, number>>,
  parts: readonly TaskJson[],
) => ({
  peers: mesh.peers.length,
  discovery,
  tasks: finished.map(({ task }) => taskSummary(mesh, task)),
  pullRequestsPerIssue,
  parts: parts.map((task) => taskSummary(mesh, task)),
});

async function main(): Promise<void> {
  say('Five peers, no server, four issues of a sample repository.');
  say('GitHub is a fake on this machine, and the agent is a script that follows the issues, not a model.');
  const interrupted = signalled();
  await using demo = await openDemoMesh(900);
  const signal = await Promise.race([interrupted, show(demo)]);
  if (signal !== undefined) {
    process.exitCode = 128 + signal;
    return;
  }
  if (!flags.keep) return say(nextText);
  // Without it, nobody could use the peers.
  if (isJson) console.error(keepText(demo));
  else say(keepText(demo));
  await interrupted;
  say('\nEnding the five peers …');
  // A peer that a person has killed is no trouble to report.
  for (const peer of demo.mesh.peers) peer.signal('SIGTERM');
}

await main();
// After a signal, part of the demo may still be waiting.
process.exit();
