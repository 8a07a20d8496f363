import parseDiff from 'parse-diff';
import type { ComponentChildren } from 'preact';
import { useEffect, useMemo, useState } from 'preact/hooks';
import { messageOf } from '../base/exit.ts';
import { formatUsd } from '../protocol/values/money.ts';
import { checkResultText } from '../view/check-text.ts';
import type { TaskJson } from '../view/task-json.ts';
import { isEnded, type PeerNameLookup } from '../view/task-text.ts';
import { testProblemText } from '../view/test-problem-text.ts';
import { call, canAct } from './api.ts';
import { TaskActions } from './forms.tsx';
import { pause } from './live.ts';
import { Facts, summaryOf } from './overview.tsx';
import { Line, Prose, visible } from './text.tsx';

export function TaskPage({ task, nameOf }: { task: TaskJson; nameOf: PeerNameLookup }) {
  const { id, attempt, costUsd, worker } = task;
  const result = task.result?.nothingToDo ? null : task.result;
  const question = task.plan ?? task.question ?? task.answered;
  const summary = question ? '' : summaryOf(task);
  const commit = result?.commit ?? task.attempts.flatMap(({ checkpoints }) => checkpoints).at(-1)?.commit;
  const successor = task.retriedAs ?? task.duplicateOf;
  return (
    <>
      <h2 tabIndex={-1}>
        <Line text={task.title} />
      </h2>
      <Facts task={task} />
      <p class="row quiet">
        {worker && <span>On {nameOf(worker)}</span>}
        {costUsd !== null && <span>{formatUsd(costUsd)}</span>}
        <WebLink url={task.issueUrl}>Issue</WebLink>
        <WebLink url={result?.pullRequest?.url}>Pull request #{result?.pullRequest?.number}</WebLink>
        {result?.pullRequest === null && <code>{result.branch}</code>}
        {task.retryOf && <a href={`#/tasks/${task.retryOf}`}>Earlier round</a>}
        {successor && <a href={`#/tasks/${successor}`}>Latest round</a>}
      </p>
      {summary && (
        <p class={task.status === 'working' ? 'clipped' : ''}>
          <Line text={summary} />
        </p>
      )}
      {question && (
        <section class="card">
          <h3 class="quiet">{task.plan ? 'The plan' : 'The agent asks'}</h3>
          <Prose text={question} />
        </section>
      )}
      {result && <Checks result={result} />}
      {commit && task.status !== 'cancelled' && (
        <Fold title="Changes" isOpen={task.status === 'in-review'}>
          <Diff id={id} commit={commit} />
        </Fold>
      )}
      {canAct() && <TaskActions task={task} />}
      {!canAct() && task.status === 'needs-answer' && (
        <p class="quiet">
          To answer here, sign in with a link from <code>peer status --link --write</code>.
        </p>
      )}
      {attempt > 0 && (
        <Fold title="Log" isOpen={!isEnded(task) || task.status === 'failed'}>
          <Log key={attempt} id={id} attempt={attempt} />
        </Fold>
      )}
    </>
  );
}

const WebLink = ({ url, children }: { url: string | null | undefined; children: ComponentChildren }) =>
  url && /^https?:\/\//.test(url) ? (
    <a href={url} target="_blank" rel="noreferrer">
      {children}
    </a>
  ) : null;

/** Loads its content only while it is open. A change of the task may open it, but never closes it. */
function Fold(props: { title: ComponentChildren; isOpen: boolean; children: ComponentChildren }) {
  const [isOpen, setOpen] = useState(props.isOpen);
  useEffect(() => setOpen((wasOpen) => wasOpen || props.isOpen), [props.isOpen]);
  return (
    <details open={isOpen} onToggle={(event) => setOpen(event.currentTarget.open)}>
      <summary>{props.title}</summary>
      {isOpen && props.children}
    </details>
  );
}

const checkTones: Readonly<Record<string, string>> = { passed: 'good', failed: 'act', removed: 'act' };

function Checks({ result }: { result: NonNullable<TaskJson['result']> }) {
  const { checks = [], omittedChecks, verified, testProblem } = result;
  return (
    <Fold title={verified === null ? 'Not verified' : verified ? 'Checks pass' : 'Checks fail'} isOpen={true}>
      {checks.map(({ command, result: outcome, reason }) => (
        <p key={command} class="row check">
          <code>{visible(command)}</code>
          <span class={checkTones[outcome] ?? 'quiet'}>{checkResultText(outcome, reason)}</span>
        </p>
      ))}
      {omittedChecks && <p class="quiet">The log has {omittedChecks} more.</p>}
      {testProblem ? <Line text={testProblemText(testProblem)} /> : checks.length === 0 && 'No checks are listed.'}
    </Fold>
  );
}

function Diff({ id, commit }: { id: string; commit: string }) {
  const [{ diff, note }, setState] = useState({ diff: '', note: 'Loading…' });
  useEffect(() => {
    call('diff', { id }).then(
      (reply) => setState({ ...reply, note: reply.truncated ? 'The rest is too large for this page.' : '' }),
      (error) => setState({ diff: '', note: messageOf(error) }),
    );
  }, [id, commit]);
  const files = useMemo(
    () => parseDiff(visible(diff)).map((file) => <FileDiff key={`${file.from} ${file.to}`} file={file} />),
    [diff],
  );
  return (
    <>
      {files}
      <Line text={note} />
    </>
  );
}

function FileDiff({ file: { from, to, additions, deletions, chunks } }: { file: parseDiff.File }) {
  const title = (
    <>
      {[...new Set([from, to])].filter((path) => path !== '/dev/null').join(' → ')}{' '}
      <span class="good">+{additions}</span> <span class="act">−{deletions}</span>
    </>
  );
  const lines = chunks.flatMap(({ content, changes }) => [{ type: 'quiet', content }, ...changes]);
  return (
    <Fold title={title} isOpen={lines.length < 400}>
      <pre class="diff">
        {lines.length === 0 && 'No text has changed: the file is binary, empty or moved, or has a new mode.'}
        {lines.map(({ type, content }, index) => (
          <span key={index} class={type}>
            {content}
          </span>
        ))}
      </pre>
    </Fold>
  );
}

/** The end of the log. A phone lays out this much without a pause. */
const maxLogLength = 100_000;
/** No log is this long, so `nextOffset` tells its size. A PC with an older version repeats the offset instead. */
const pastTheEnd = 2 ** 30;

function Log({ id, attempt }: { id: string; attempt: number }) {
  const [{ text, note }, setState] = useState({ text: '', note: '' });
  useEffect(() => {
    const closed = new AbortController();
    const read = async (): Promise<void> => {
      for (let offset = pastTheEnd; !closed.signal.aborted; ) {
        const isProbe = offset === pastTheEnd;
        const signal = AbortSignal.any([closed.signal, AbortSignal.timeout(20_000)]);
        const chunk = await call('log', { id, query: { attempt, offset }, signal }).catch((error) => ({
          unavailable: messageOf(error),
        }));
        if ('unavailable' in chunk) setState((old) => ({ ...old, note: chunk.unavailable }));
        else if (isProbe) offset = Math.max(0, (chunk.nextOffset % pastTheEnd) - maxLogLength);
        else {
          setState((old) => ({ text: (old.text + visible(chunk.text)).slice(-maxLogLength), note: '' }));
          if (chunk.end) return;
          offset = chunk.nextOffset;
        }
        if (!isProbe || 'unavailable' in chunk) await pause('text' in chunk && chunk.text !== '' ? 200 : 1_500);
      }
    };
    read().catch(reportError);
    return () => closed.abort();
  }, [id, attempt]);
  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard must be able to scroll it
    <section class="log" aria-label="Log" tabIndex={0}>
      <pre>{`${text}${note}` || 'Nothing yet.'}</pre>
    </section>
  );
}
