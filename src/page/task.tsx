import parseDiff from 'parse-diff';
import type { ComponentChildren } from 'preact';
import { useEffect, useMemo, useState } from 'preact/hooks';
import { messageOf } from '../base/exit.ts';
import type { RouteReply } from '../peer/control/routes.ts';
import type { CheckRow } from '../protocol/checks.ts';
import { formatUsd } from '../protocol/values/money.ts';
import { latestShownNumberOf } from '../view/attempts.ts';
import { followUpGoalOf, workTitleOf } from '../view/follow-ups.ts';
import type { TaskJson } from '../view/task-json.ts';
import {
  checkResultText,
  describeOldFailures,
  emptyDatabaseText,
  foldChecks,
  oldTestsTexts,
  proofText,
} from '../view/text/checks/check-text.ts';
import { testProblemText } from '../view/text/checks/test-problem-text.ts';
import { verdictText } from '../view/text/checks/verdict-text.ts';
import { describeProposal, findEndedPart, steeringHint } from '../view/text/parts-text.ts';
import { isEnded, type PeerNameLookup, stepStatusWord, unchangedText } from '../view/text/task-text.ts';
import { findOpeningStep, type Head, lastChangeTimeOf, summaryOf, type Work } from '../view/work.ts';
import { call, canAct } from './api.ts';
import { TaskActions } from './forms.tsx';
import { pause } from './live.ts';
import { ago, Facts, PartList, stateLineOf } from './overview.tsx';
import { Line, Prose, visible } from './text.tsx';

export function WorkPage({ work, parent, nameOf }: { work: Work; parent: Work | undefined; nameOf: PeerNameLookup }) {
  const { origin, current, steps, status, published, pull, head } = work;
  const question = status === 'needs-answer' ? (current.plan ?? current.summary ?? current.question) : null;
  const summary = summaryOf(work);
  const changed = commitOf(current) ? current : published;
  const commit = changed && commitOf(changed);
  return (
    <>
      <h2 tabIndex={-1}>
        <Line text={workTitleOf(origin)} />
      </h2>
      <Facts work={work} />
      {parent && (
        <p>
          Part {origin.part?.number} of{' '}
          <a href={`#/tasks/${parent.id}`}>
            <Line text={parent.origin.title} />
          </a>
        </p>
      )}
      <p class={status === 'working' ? 'clipped' : ''}>{!question && <Line text={stateLineOf(work, nameOf)} />}</p>
      <p class="row">
        <WebLink url={pull?.url} isMain={status === 'in-review'}>
          Pull request #{pull?.number}
        </WebLink>
        <WebLink url={origin.issueUrl === pull?.url ? null : origin.issueUrl}>Issue</WebLink>
      </p>
      {work.parts && <PartList parent={work} nameOf={nameOf} />}
      {findEndedPart(work) && <p>{steeringHint(work)}</p>}
      {question && current.parts && (
        <AgentText
          title="If you approve"
          text={describeProposal(current.parts)
            .map((sentence) => `- ${sentence}`)
            .join('\n')}
        />
      )}
      {question && <AgentText title={current.plan ? 'The plan' : 'The agent asks'} text={question} />}
      {question && unchangedText(current) && <p>{unchangedText(current)}</p>}
      {summary && (
        <AgentText
          title={
            !published
              ? 'The answer'
              : summary === findOpeningStep(work)?.summary
                ? 'What it does'
                : 'The latest change'
          }
          text={summary}
        />
      )}
      {head && <Checks head={head} />}
      {commit && status !== 'cancelled' && (
        <Fold title={head?.verdict === 'unchecked' ? 'Changes by the mesh' : 'Changes'} isOpen={status === 'in-review'}>
          <Diff id={changed.id} commit={commit} summary={summary ?? ''} />
        </Fold>
      )}
      {canAct() && (
        <TaskActions task={work.waitsFor === 'request' ? current : { ...current, status }} workId={work.id} />
      )}
      {!canAct() && status === 'needs-answer' && (
        <p class="quiet">
          To answer here, sign in with a link from <code>peer status --link --write</code>.
        </p>
      )}
      <h3 class="quiet">Steps</h3>
      {steps
        .filter(({ order }) => order === undefined)
        .map((step) => (
          <Step key={step.id} step={step} work={work} nameOf={nameOf} />
        ))}
    </>
  );
}

const commitOf = ({ result, attempts }: TaskJson): string | undefined =>
  result?.nothingToDo
    ? undefined
    : (result?.commit ?? attempts.flatMap(({ checkpoints }) => checkpoints).at(-1)?.commit);

const AgentText = ({ title, text }: { title: string; text: string }) => (
  <section class="card">
    <h3 class="quiet">{title}</h3>
    <Prose text={text} />
  </section>
);

/** One task of the work, with what its agent said, unless that stands above, and its log. */
function Step({ step, work, nameOf }: { step: TaskJson; work: Work; nameOf: PeerNameLookup }) {
  const { id, worker, costUsd, continues } = step;
  const attempt = latestShownNumberOf(step);
  const isCurrent = step === work.current;
  const name =
    followUpGoalOf(step) ??
    (continues ? 'request' : step.plan ? 'plan' : step.afterParts ? 'checking the finished parts' : 'task');
  const text = step.summary ?? step.plan ?? step.question ?? step.answered ?? step.reason;
  const isShownAbove = step.result ? text === summaryOf(work) : isCurrent && work.waitsFor !== null;
  const facts = [
    stepStatusWord(step),
    worker && nameOf(worker),
    costUsd && formatUsd(costUsd),
    ago(lastChangeTimeOf(step)),
  ];
  const title = (
    <>
      <span class="step">{name}</span> <span class="quiet">{facts.filter(Boolean).join(' · ')}</span>
    </>
  );
  return (
    <Fold title={title} isOpen={isCurrent && (!isEnded(step) || step.status === 'failed')}>
      {text && !isShownAbove && <Prose text={text} />}
      {attempt > 0 ? <Log key={attempt} id={id} attempt={attempt} /> : <p class="quiet">No agent has started.</p>}
    </Fold>
  );
}

const WebLink = ({
  url,
  isMain,
  children,
}: {
  url: string | null | undefined;
  isMain?: boolean;
  children: ComponentChildren;
}) =>
  url && /^https?:\/\//.test(url) ? (
    <a href={url} target="_blank" rel="noreferrer" class={isMain ? 'button primary' : 'button'}>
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

function Checks({ head }: { head: Head }) {
  const { checks = [], omittedChecks, testProblem, oldTests, hasEmptyDatabase } = head.checkedBy?.result ?? {};
  const proof = proofText(head.checkedBy?.result ?? {});
  const { shown, folded, summary } = foldChecks(checks, omittedChecks);
  const toRow = ({ command, ...check }: CheckRow) => (
    <p key={command} class="row check">
      <code>{visible(command)}</code>
      <span class={checkTones[check.result] ?? 'quiet'}>{checkResultText(check)}</span>
    </p>
  );
  return (
    <section class="card">
      <h3>
        <span class={`verdict ${checkTones[head.verdict] ?? 'warn'}`}>{verdictText(head)}</span>{' '}
        <code class="quiet">{head.commit?.slice(0, 7)}</code>
      </h3>
      {shown.map(toRow)}
      {oldTests && <p>{oldTestsTexts[oldTests]}</p>}
      {proof && <p>{proof}</p>}
      {hasEmptyDatabase && <p>{emptyDatabaseText}</p>}
      {testProblem && <Line text={testProblemText(testProblem)} />}
      {describeOldFailures(head.checkedBy?.result?.oldFailures).map((line) => (
        <p key={line}>
          <Line text={line} />
        </p>
      ))}
      {summary && (
        <Fold title={summary} isOpen={false}>
          {folded.map(toRow)}
          {omittedChecks && <p class="quiet">The log has {omittedChecks} more.</p>}
        </Fold>
      )}
    </section>
  );
}

/** A reviewer reads the source first. */
const isLockFile = ({ to = '' }: parseDiff.File): boolean => /(?:[.-]lock(?:\.(?:json|ya?ml))?|\bgo\.sum)$/.test(to);

function Diff({ id, commit, summary }: { id: string; commit: string; summary: string }) {
  const [{ diff, note, description }, setState] = useState<Omit<RouteReply<'diff'>, 'truncated'> & { note: string }>({
    diff: '',
    note: 'Loading…',
  });
  useEffect(() => {
    call('diff', { id }).then(
      (reply) => setState({ ...reply, note: reply.truncated ? 'The diff is too large to show in full.' : '' }),
      (error) => setState({ diff: '', note: messageOf(error) }),
    );
  }, [id, commit]);
  const files = useMemo(
    () =>
      parseDiff(visible(diff))
        .toSorted((a, b) => Number(isLockFile(a)) - Number(isLockFile(b)))
        .map((file) => <FileDiff key={`${file.from} ${file.to}`} file={file} />),
    [diff],
  );
  // The summary of a branch without a pull request has the description's text, but not its pictures.
  const saysMore = description && (Object.keys(description.pictures).length > 0 || !summary.includes(description.text));
  return (
    <>
      {saysMore && (
        <section class="card">
          <Prose {...description} />
        </section>
      )}
      {files}
      <Line text={note} />
    </>
  );
}

function FileDiff({ file }: { file: parseDiff.File }) {
  const { from, to, additions, deletions, chunks } = file;
  const title = (
    <>
      {[...new Set([from, to])].filter((path) => path !== '/dev/null').join(' → ')}{' '}
      <span class="good">+{additions}</span> <span class="act">−{deletions}</span>
    </>
  );
  const lines = chunks.flatMap(({ content, changes }) => [{ type: 'quiet', content }, ...changes]);
  return (
    <Fold title={title} isOpen={lines.length < 400 && !isLockFile(file)}>
      <pre class="diff">
        {lines.length === 0 && 'No lines changed. The file is binary or empty, or only its name or mode changed.'}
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
