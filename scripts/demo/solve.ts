import { reportOn } from '../../src/view/report/report.ts';
import { rowText } from '../../src/view/report/row.ts';
import { offerText } from '../../src/view/text/placement/auction-text.ts';
import { piecesOfWork } from '../../src/view/work.ts';
import { branchesOf, git } from '../../test/support/git/repository.ts';
import type { Mesh, PeerProcess, TaskJson } from '../../test/support/mesh.ts';
import { waitFor } from '../../test/support/wait.ts';
import type { DemoMesh } from './mesh.ts';
import type { SampleIssue } from './sample.ts';

export type Say = (text?: string) => void;

/** Submits one issue and shows what happens to it. Kills the worker in the middle if `killWorker` is set. */
export async function solve(
  { mesh, bare, slug }: DemoMesh,
  issue: SampleIssue,
  killWorker: boolean,
  say: Say,
): Promise<TaskJson> {
  say(`\n── Issue #${issue.number}: ${issue.title} [${issue.labels.join(', ')}] ──`);
  const submitter = mesh.peer('devops-pc');
  const { id } = await submitter.json<{ id: string }>(['submit', '--issue', String(issue.number), '--repo', slug]);
  say(`submitted on ${submitter.name} as task ${id.slice(0, 8)}`);
  const assigned = await waitFor('a worker', async () => withWorker(await submitter.task(id)));
  showBids(say, mesh, assigned);
  if (killWorker) await kill(say, mesh, submitter, assigned);
  const done = await waitFor('the end of the task', async () => {
    const task = await submitter.task(id);
    return ['done', 'failed', 'cancelled'].includes(task.state) && task;
  });
  if (done.state !== 'done') throw new Error(`task ${id.slice(0, 8)} ended ${done.state}`);
  showResult(say, mesh, bare, done);
  return done;
}

const withWorker = (task: TaskJson): TaskJson | null => (task.worker === null ? null : task);

function showBids(say: Say, mesh: Mesh, task: TaskJson): void {
  for (const { peer, parts, declined } of task.bids) {
    const match = parts.specialty ?? 0;
    // Such a PC would still take the task, so "does not offer" would read like a refusal.
    const offer = match === 0 ? 'specializes in other work' : offerText(match, task.requires);
    const bid = `${peer === task.worker ? 'bids highest' : 'bids lower'}: it ${offer}`;
    say(`  ${mesh.peer(peer).name.padEnd(12)} ${declined === null ? bid : `declines: ${declined}`}`);
  }
  say(`  ${nameOf(mesh, task.worker)} wins the task, and works on it`);
}

export async function kill(say: Say, mesh: Mesh, submitter: PeerProcess, task: TaskJson): Promise<void> {
  const worker = mesh.peer(task.worker ?? '');
  await waitFor('its agent to start', async () =>
    /changing|reading|writing/.test((await submitter.cli(['logs', task.id])).stdout),
  );
  say(`  kill -9 ${worker.name} (process ${worker.pid}) in the middle of its work`);
  await worker.end('SIGKILL');
  const begun = performance.now();
  const next = await waitFor('another worker', async () => {
    const now = await submitter.task(task.id);
    return now.attempt > task.attempt && now;
  });
  say(
    `  attempt ${next.attempt} on ${nameOf(mesh, next.worker)} after ${((performance.now() - begun) / 1_000).toFixed(1)} s`,
  );
}

function showResult(say: Say, mesh: Mesh, bare: string, task: TaskJson): void {
  const { branch, pullRequest } = task.result ?? { branch: '', pullRequest: null };
  say(
    `  done by ${nameOf(mesh, task.worker)} in ${task.attempt} ${task.attempt === 1 ? 'attempt' : 'attempts'}: ${pullRequest?.url ?? branch}`,
  );
  const main = branchesOf(bare).main ?? '';
  const diff = git(bare, 'diff', '--unified=0', '--no-color', main, branch).split('\n');
  for (const line of diff.filter((text) => /^[-+]/.test(text))) say(`    ${line}`);
  const rows = piecesOfWork([task]).flatMap((work) => reportOn({ work }, (peer) => nameOf(mesh, peer), Date.now()));
  for (const row of rows.filter(({ label }) => label === 'head')) say(`  commit ${rowText(row)}`);
}

export const nameOf = (mesh: Mesh, peer: string | null): string => (peer === null ? 'nobody' : mesh.peer(peer).name);
