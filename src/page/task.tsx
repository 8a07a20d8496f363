import parseDiff from 'parse-diff';
import type { ComponentChildren } from 'preact';
import { useEffect, useMemo, useState } from 'preact/hooks';
import { messageOf } from '../base/exit.ts';
import { isLockFile } from '../base/lock-files.ts';
import type { RouteReply } from '../peer/control/routes.ts';
import { formatUsd } from '../protocol/values/money.ts';
import { shortTaskId } from '../protocol/values/short-ids.ts';
import { listUnsettledSteps } from '../view/concerns/unsettled-steps.ts';
import { reportOn } from '../view/report/report.ts';
import { messageTitles, type ReportRow, withoutRepeatedLabels } from '../view/report/row.ts';
import { latestShownNumberOf } from '../view/task/attempts.ts';
import { followUpGoalOf, workTitleOf } from '../view/task/follow-ups.ts';
import type { PullJson, TaskJson } from '../view/task-json.ts';
import { isHeldAsDraft, isOnlyUpToOwner, verdictText } from '../view/text/checks/verdict-text.ts';
import { describeProposal, findEndedPart, steeringHint } from '../view/text/parts-text.ts';
import { needsPermission, permissionHint } from '../view/text/permission-text.ts';
import { adviseOnWait } from '../view/text/placement/wait-reason.ts';
import { placeInLineText } from '../view/text/review-text.ts';
import { isUpForReview } from '../view/text/status-label.ts';
import { referenceOf } from '../view/text/task-name.ts';
import {
  isEnded,
  type PeerNameLookup,
  pullStateOrUnknownText,
  stepStatusWord,
  stoppedWorkText,
} from '../view/text/task-text.ts';
import { descriptionOf, findOpeningStep, lastChangeTimeOf, lastMessageOf, summaryOf, type Work } from '../view/work.ts';
import { call, canAct } from './api.ts';
import { Remark, TaskActions } from './forms.tsx';
import { isWebUrl } from './keys.ts';
import { nowMs, pause } from './live.ts';
import { ago, Facts, PartList, stateLineOf } from './overview.tsx';
import { Line, Prose, visible } from './text.tsx';

interface WorkPageProps {
  readonly work: Work;
  readonly parent: Work | undefined;
  readonly nameOf: PeerNameLookup;
  readonly isConnected: boolean;
}

export function WorkPage({ work, parent, nameOf, isConnected }: WorkPageProps) {
  const { origin, current, steps, status, published, pull } = work;
  const isAsking = status === 'needs-answer';
  const report = Map.groupBy(reportOn({ work }, nameOf, nowMs()), ({ topic }) => topic);
  const stoppedWork = stoppedWorkText(current, !canAct());
  // A plan saves its conversation, but changes no file.
  const changed = (stoppedWork ?? commitOf(current)) && current.plan === undefined ? current : published;
  const hasDiff = changed && (status === 'cancelled' ? stoppedWork : commitOf(changed));
  const [description, setDescription] = useState<Description>();
  // The checks below have the verdict, and the button has the number.
  const stateLine = isUpForReview(work) && pull ? describeWait(work, pull) : stateLineOf(work, nameOf);
  const advice = stoppedWork ?? adviseOnWait(current, referenceOf(current));
  return (
    <>
      <h2 tabIndex={-1}>
        <Line text={workTitleOf(origin)} />
      </h2>
      <div class="row pager">
        <Facts work={work} />
        <p class="row">
          <WebLink url={pull?.url} isMain={status === 'in-review'}>
            Pull request #{pull?.number}
          </WebLink>
          <WebLink url={origin.issueUrl === pull?.url ? null : origin.issueUrl}>Issue</WebLink>
        </p>
      </div>
      <Remark work={work} />
      {parent && (
        <p>
          Part {origin.part?.number} of{' '}
          <a href={`#/tasks/${parent.id}`}>
            <Line text={parent.origin.title} />
          </a>
        </p>
      )}
      <p class={status === 'working' ? 'clipped' : ''}>{!isAsking && <Line text={stateLine} />}</p>
      {advice && (
        <p>
          <Line text={advice} />
        </p>
      )}
      {work.parts && <PartList parent={work} nameOf={nameOf} />}
      {needsPermission(current) && (
        <p>
          <Line text={permissionHint(current)} />
        </p>
      )}
      {findEndedPart(work) && <p>{steeringHint(work)}</p>}
      {isAsking && current.parts && (
        <AgentText
          title="If you approve"
          text={describeProposal(current.parts, current.costUsd)
            .map((sentence) => `- ${sentence}`)
            .join('\n')}
        />
      )}
      <Messages work={work} rows={report.get('message') ?? []} description={description} />
      {report.has('evidence') && (
        <section class="card" aria-label="Checks">
          <Rows rows={report.get('evidence')} />
        </section>
      )}
      {hasDiff && (
        <Fold title={titleOfChanges(work, changed)} isOpen={status === 'in-review'}>
          <Diff key={work.head?.commit} task={changed} isConnected={isConnected} onDescription={setDescription} />
        </Fold>
      )}
      {canAct() && <TaskActions task={work.waitsFor === 'request' ? current : { ...current, status }} work={work} />}
      {!canAct() && isAsking && (
        <p class="quiet">
          To answer here, sign in with a link from <code>peer status --link --write</code>.
        </p>
      )}
      <OwnWords work={work} isConnected={isConnected} />
      {report.has('state') && (
        <Fold title="Details" isOpen={false}>
          <Rows rows={report.get('state')} />
        </Fold>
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

function titleOfChanges({ published, head }: Work, shown: TaskJson): string {
  if (shown.result === null) return published ? 'Changes, with unpublished work' : 'Unpublished work';
  return head?.verdict === 'unchecked' ? 'Changes by the mesh' : 'Changes';
}

function describeWait(work: Work, pull: PullJson): string {
  const { head } = work;
  return [
    placeInLineText(work),
    head && (isHeldAsDraft(work) || isOnlyUpToOwner(work)) ? verdictText(head) : pullStateOrUnknownText(pull),
  ]
    .filter(Boolean)
    .join(' · ');
}

/** What people have typed for the work. The status has only the title, because a prompt may be long. */
function OwnWords({ work: { steps, published }, isConnected }: { work: Work; isConnected: boolean }) {
  const [requests, setRequests] = useState<readonly RouteReply<'request'>[]>([]);
  const ids = steps.flatMap(({ id, issueUrl, round, order }) => ((issueUrl === null || round > 1) && !order ? id : []));
  useEffect(() => {
    if (!isConnected) return;
    const outdated = new AbortController();
    // After an error, the texts so far stay, and the next connection asks again.
    Promise.all(ids.map((id) => call('request', { id, signal: outdated.signal }))).then(setRequests, () => {});
    return () => outdated.abort();
  }, [ids.join(), isConnected]);
  const prompt = steps[0]?.issueUrl === null && requests[0]?.prompt;
  const replies = requests
    .flatMap((one) => one.replies)
    .map(({ question, text }) => [question ? 'Answer' : 'Message', text]);
  const notes = steps.flatMap(({ notes = [] }) => notes.flatMap(({ text }) => (text ? [['Message', text]] : [])));
  // A later round repeats the texts of the earlier ones.
  const texts = new Map(
    [...(prompt ? [['Task', prompt]] : []), ...replies, ...notes].map(([title = '', text = '']) => [text, title]),
  );
  return texts.size === 0 ? null : (
    <Fold title="What the agent was told" isOpen={published === null}>
      {[...texts].map(([text, title]) => (
        <section key={text} class="card">
          <h3 class="quiet">{title}</h3>
          <p class="typed">{visible(text)}</p>
        </section>
      ))}
    </Fold>
  );
}

const commitOf = ({ result, attempts }: TaskJson): string | undefined =>
  result?.nothingToDo
    ? undefined
    : (result?.commit ?? attempts.flatMap(({ checkpoints }) => checkpoints).at(-1)?.commit);

const AgentText = ({ title, ...prose }: { title: string } & Parameters<typeof Prose>[0]) => (
  <section class="card">
    <h3 class="quiet">{title}</h3>
    <Prose {...prose} />
  </section>
);

/** Returns the requests that an agent has only replied to since its last change, newest first. */
const listReplies = ({ steps }: Work): readonly TaskJson[] =>
  listUnsettledSteps(steps)
    .flatMap(({ step, cause }) => (cause === 'no-commit' && step.continues && step.result && step.summary ? step : []))
    .toReversed();

type Description = RouteReply<'diff'>['description'];

/** The report has only the beginning of a description. The whole one, with its pictures, comes with the diff. */
function Messages({ work, rows, description }: { work: Work; rows: readonly ReportRow[]; description: Description }) {
  const whole = description?.text ? description : null;
  // On somebody else's pull request, the agent's own change is the news, so it stays first.
  const missing =
    whole && work.published && !rows.some(({ label }) => label === 'summary') ? [{ label: 'summary', text: '' }] : [];
  const replies = listReplies(work).flatMap(({ summary = '' }) =>
    rows.some(({ text }) => text === summary) ? [] : { label: 'The agent replied, and changed no code', text: summary },
  );
  const cards = [...replies, ...rows, ...missing].map(({ label, text }) => (
    <AgentText
      key={label === 'summary' ? label : text}
      title={messageTitles[label] ?? label}
      {...(label === 'summary' ? (whole ?? { text, pictures: {} }) : { text })}
    />
  ));
  if (work.status !== 'in-review' || cards.length === 0) return <>{cards}</>;
  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard must be able to scroll it
    <section class="messages" aria-label="Description" tabIndex={0}>
      {cards}
    </section>
  );
}

/** One task of the work, with what its agent said, unless that stands above, and its log. */
function Step({ step, work, nameOf }: { step: TaskJson; work: Work; nameOf: PeerNameLookup }) {
  const { id, worker, costUsd, continues } = step;
  const attempt = latestShownNumberOf(step);
  const isCurrent = step === work.current;
  const name =
    followUpGoalOf(step) ??
    (continues ? 'request' : step.plan ? 'plan' : step.afterParts ? 'checking the finished parts' : 'task');
  const text = step.summary ?? step.plan ?? step.question ?? step.answered ?? step.reason;
  const isShownAbove = step.result
    ? step === findOpeningStep(work)
      ? [descriptionOf(work), lastMessageOf(work)].includes(text ?? undefined)
      : text === summaryOf(work) || listReplies(work).includes(step)
    : isCurrent && work.waitsFor !== null;
  const facts = [
    stepStatusWord(step),
    worker && nameOf(worker),
    costUsd && formatUsd(costUsd),
    // The merge changes every step that has published.
    ago((step.result && step.attempts.at(-1)?.endedAt) || lastChangeTimeOf(step)),
  ];
  const title = (
    <>
      <span class="step">{name}</span> <span class="quiet">{facts.filter(Boolean).join(' · ')}</span>
    </>
  );
  return (
    <Fold title={title} isOpen={isCurrent && (!isEnded(step) || step.status === 'failed')}>
      {text && !isShownAbove && <Prose text={text} />}
      {attempt > 0 ? <Log key={attempt} id={id} attempt={attempt} /> : <p class="quiet">No PC has started it.</p>}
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
  isWebUrl(url) ? (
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

function Rows({ rows = [] }: { rows: readonly ReportRow[] | undefined }) {
  return (
    <div class="report">
      {withoutRepeatedLabels(rows).map((row, index) => [
        <span key={`label ${index}`} class="quiet">
          {row.label}
        </span>,
        <RowText key={index} row={row} />,
      ])}
    </div>
  );
}

function RowText({ row: { subject, text, tone, folded } }: { row: ReportRow }) {
  if (folded)
    return (
      <Fold title={<span class={tone}>{text}</span>} isOpen={false}>
        {folded.map((row, index) => (
          <RowText key={index} row={row} />
        ))}
      </Fold>
    );
  if (subject === undefined)
    return (
      <p class={tone}>
        <Line text={text} />
      </p>
    );
  return (
    <p class="row check">
      <code>{visible(subject)}</code>
      <span class={tone}>{text}</span>
    </p>
  );
}

interface DiffProps {
  readonly task: TaskJson;
  readonly isConnected: boolean;
  readonly onDescription: (description: Description) => void;
}

function Diff({ task, isConnected, onDescription }: DiffProps) {
  const [{ diff, truncated, note }, setState] = useState({ diff: '', truncated: false, note: 'Loading…' });
  const isPublished = task.result !== null;
  useEffect(() => {
    if (!isConnected) return;
    const outdated = new AbortController();
    call('diff', { id: task.id, query: isPublished ? { published: 'true' } : {}, signal: outdated.signal }).then(
      (reply) => {
        setState({ ...reply, note: reply.truncated ? 'The diff is too large to show in full.' : '' });
        onDescription(reply.description);
      },
      (error) => outdated.signal.aborted || setState({ diff: '', truncated: false, note: messageOf(error) }),
    );
    return () => outdated.abort();
  }, [task.id, commitOf(task), isPublished, isConnected]);
  const files = useMemo(
    () =>
      parseDiff(visible(diff)).map((file, index, { length }) => (
        <FileDiff key={`${file.from} ${file.to}`} file={file} isCut={truncated && index === length - 1} />
      )),
    [diff],
  );
  return (
    <>
      {files}
      <Line text={note} />
    </>
  );
}

function FileDiff({ file, isCut }: { file: parseDiff.File; isCut: boolean }) {
  const { from, to, additions, deletions, chunks } = file;
  const title = (
    <>
      {[...new Set([from, to])].filter((path) => path !== '/dev/null').join(' → ')}{' '}
      {(file.new || file.deleted) && <span class="quiet">{file.new ? 'new' : 'deleted'} </span>}
      {isCut ? (
        <span class="warn">cut off</span>
      ) : (
        <>
          <span class="good">+{additions}</span> <span class="act">−{deletions}</span>
        </>
      )}
    </>
  );
  const lines = chunks.flatMap(({ content, changes }) => [{ type: 'quiet', content }, ...changes]);
  return (
    <Fold title={title} isOpen={lines.length < 400 && !isLockFile(to ?? '')}>
      <pre class="diff">
        {lines.length === 0 &&
          !isCut &&
          'No lines changed. The file is binary or empty, or only its name or mode changed.'}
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
/** No log is this long, so `nextOffset` tells its size. */
const pastTheEnd = 2 ** 30;

function Log({ id, attempt }: { id: string; attempt: number }) {
  const [{ text, note }, setState] = useState({ text: '', note: '' });
  const [startsLate, setStartsLate] = useState(false);
  useEffect(() => {
    const closed = new AbortController();
    const read = async (): Promise<void> => {
      for (let offset = pastTheEnd; !closed.signal.aborted;) {
        const isProbe = offset === pastTheEnd;
        const signal = AbortSignal.any([closed.signal, AbortSignal.timeout(20_000)]);
        const chunk = await call('log', { id, query: { attempt, offset }, signal }).catch((error) => ({
          unavailable: messageOf(error),
        }));
        if ('unavailable' in chunk) setState((old) => ({ ...old, note: chunk.unavailable }));
        else if (isProbe) offset = Math.max(0, chunk.nextOffset - maxLogLength);
        else {
          setStartsLate(chunk.nextOffset > maxLogLength);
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
    <>
      {startsLate && (
        <p class="quiet">
          This is the end of a long log. <code>peer logs {shortTaskId(id)}</code> prints all of it.
        </p>
      )}
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard must be able to scroll it */}
      <section class="log" aria-label="Log" tabIndex={0}>
        <pre>{`${text}${note}` || 'Nothing yet.'}</pre>
      </section>
    </>
  );
}
