import { useEffect, useRef, useState } from 'preact/hooks';
import { messageOf } from '../base/exit.ts';
import type { RetryRequest, StatusJson, SubmitReplyJson } from '../peer/control/schemas/peer.ts';
import { parsePullKey } from '../protocol/values/task-key.ts';
import { isInParts } from '../view/parts.ts';
import type { TaskJson } from '../view/task-json.ts';
import { needsPermission } from '../view/text/permission-text.ts';
import { isEnded, statusWord } from '../view/text/task-text.ts';
import { findAskingTask, type Work } from '../view/work.ts';
import { call } from './api.ts';
import { Line } from './text.tsx';

/** The second half of a double tap comes within this time. `ignore-taps` in page.css lasts as long. */
const doubleTapMs = 1_000;

/**
 * Runs one action at a time, and shows the sentence that it returns or throws. The same button may do something else
 * after a refusal, such as answering a new question, so the buttons stay busy until the sentence can have been seen.
 * `isOutdated` hides a sentence that was true only for a while.
 */
export function useAction(isOutdated = (_text: string) => false) {
  const [state, setState] = useState({ text: '', tone: '', isBusy: false });
  const run = (action: () => Promise<string>) => async (event: Event) => {
    event.preventDefault();
    if (state.isBusy) return;
    setState({ text: 'Sending…', tone: 'quiet', isBusy: true });
    const result = await action().then(
      (text) => ({ text, tone: 'quiet' }),
      (error) => ({ text: messageOf(error), tone: 'act' }),
    );
    const isBusy = result.text !== '';
    setState({ ...result, isBusy });
    if (isBusy) setTimeout(() => setState({ ...result, isBusy: false }), doubleTapMs);
  };
  const element = useRef<HTMLParagraphElement>(null);
  // On a phone, the end of a form may be out of sight.
  useEffect(() => {
    if (state.tone === 'act') element.current?.scrollIntoView({ block: 'nearest' });
  }, [state.text, state.tone]);
  const outcome = (
    <p ref={element} role="status" class={`outcome ${state.tone}`}>
      <Line text={isOutdated(state.text) ? '' : state.text} />
    </p>
  );
  return { run, outcome, isBusy: state.isBusy };
}

/** What a person has typed. It outlives a visit to another task, and a reload. */
function useDraft(name: string, initial = '') {
  const [value, setValue] = useState(sessionStorage.getItem(name) ?? initial);
  const set = (text: string): void => {
    sessionStorage.setItem(name, text);
    setValue(text);
  };
  const onInput = (event: { currentTarget: { value: string } }) => set(event.currentTarget.value);
  return { field: { value, onInput }, text: value.trim(), set };
}

/** Sends a request with an id that stays until a reply has come. If the reply is lost, the peer knows the repetition. */
async function sendOnce<Reply>(content: string, send: (requestId: string) => Promise<Reply>): Promise<Reply> {
  const requestId = sessionStorage.getItem(content) ?? crypto.getRandomValues(new BigUint64Array(2)).join('-');
  sessionStorage.setItem(content, requestId);
  const reply = await send(requestId);
  sessionStorage.removeItem(content);
  return reply;
}

const replyTexts: Partial<Record<SubmitReplyJson['type'], string>> = {
  existing: 'This task was already submitted.',
  pending: 'Too few PCs have stored the task so far. This PC keeps trying.',
  noted: 'Your note is saved for the agent.',
  'note-pending': 'Your note is not delivered yet, because too few PCs have answered. This PC keeps trying.',
};

/** What the peer has said about the last form that opened another view. */
let lastRemark = { task: '', text: '' };

/** Shows that remark in the view that was opened for it, until the person leaves. */
export function Remark({ work }: { work: Work }) {
  const isAboutWork = work.steps.some(({ id }) => id === lastRemark.task);
  const [text] = useState(isAboutWork ? lastRemark.text : '');
  if (isAboutWork) lastRemark = { task: '', text: '' };
  return text === '' ? null : (
    <p role="status" class="notice">
      <Line text={text} />
    </p>
  );
}

/** Opens the task in which the work goes on, unless the person has left the view `from` meanwhile. Returns the remarks. */
function follow(reply: SubmitReplyJson, from: string): string {
  if (reply.type === 'refused') throw new Error(reply.reason);
  if (location.hash === from) location.hash = `/tasks/${reply.task}`;
  return [replyTexts[reply.type], ...(reply.notes ?? [])].filter(Boolean).join(' ');
}

const awaitsApproval = ({ status, plan }: TaskJson): boolean => status === 'needs-answer' && plan !== undefined;

const canRetry = ({ status, pruned }: TaskJson): boolean => (status === 'failed' || status === 'cancelled') && !pruned;

function replyWords(task: TaskJson): readonly [label: string, button: string] | null {
  if (task.parts?.state === 'stopped') return ['Message for the agents of all parts (optional)', 'Resume parts'];
  if (isInParts(task)) return task.parts?.state === 'running' ? ['Message for the agents of all parts', 'Send'] : null;
  if (awaitsApproval(task)) return ['Or correct the plan', 'Send correction'];
  if (task.status === 'needs-answer') return ['Your answer', 'Send answer'];
  if (task.status === 'in-review') return ['Request more changes on this branch', 'Send request'];
  if (needsPermission(task)) return ['Or ask the agent for a change', 'Send request'];
  if (canRetry(task)) return ['Advice for the agent (optional)', 'Retry'];
  return isEnded(task) ? null : ['A note for the agent', 'Send note'];
}

const stoppingPartsText = 'The parts will stop shortly.';
const pendingCancelText = 'The task is not cancelled yet, because too few PCs have answered. This PC keeps trying.';

export function TaskActions({ task, work }: { task: TaskJson; work: Work }) {
  const { id, status } = task;
  const hasParts = task.parts?.state === 'running';
  const needsNoText = (canRetry(task) && !needsPermission(task)) || task.parts?.state === 'stopped';
  const { run, outcome, isBusy } = useAction(
    (text) => (text === stoppingPartsText && !hasParts) || (text === pendingCancelText && isEnded(task) && !hasParts),
  );
  const draft = useDraft(work.id);
  // A text is for the question that was shown when the person began to type. The agent may have asked anew since.
  const shownQuestion = findAskingTask(work) ?? '';
  const draftQuestion = useDraft(`${work.id} question`, shownQuestion);
  const onInput: typeof draft.field.onInput = (event) => {
    if (draft.text === '') draftQuestion.set(shownQuestion);
    draft.field.onInput(event);
  };
  // The task may end while a person types.
  const [label, button] = replyWords(task) ?? (draft.text === '' ? [] : ['Your message', 'Send']);
  const goOn = (body: RetryRequest) =>
    run(async () => {
      if (body.answer === '') throw new Error('Enter a text first.');
      const from = location.hash;
      const askedBy = (draft.text === '' ? shownQuestion : draftQuestion.text) || null;
      const reply = await sendOnce(`${work.id} answers ${askedBy} with ${draft.text || id}`, (requestId) =>
        call('retry', { id, body: { ...body, askedBy, requestId } }),
      );
      draftQuestion.set(shownQuestion);
      const text = follow(reply, from);
      if (body.answer !== undefined) draft.set('');
      return text;
    });
  const dismiss = run(() => call('dismiss', { id }).then(() => 'Dismissed.'));
  const cancel = run(async () => {
    if (
      !confirm(
        hasParts
          ? 'Stop all parts? A new start will not continue their unpublished work.'
          : 'Cancel this task? You can continue its saved work later, with Retry.',
      )
    )
      return '';
    const { type } = await call('cancel', { id });
    if (type === 'cancel-pending') return pendingCancelText;
    if (type !== 'cancelled') return 'It is too late to cancel.';
    return hasParts ? stoppingPartsText : 'Cancelled.';
  });
  const remark = draft.text === '' ? null : { answer: draft.text };
  const isMainAction = needsNoText || (status === 'needs-answer' && !awaitsApproval(task));
  return (
    <form onSubmit={goOn(needsNoText ? { ...remark } : { answer: draft.text })}>
      {awaitsApproval(task) && (
        <button type="button" class="primary" aria-disabled={isBusy} onClick={goOn({ ...remark, approve: true })}>
          Approve plan{remark && ' with my text'}
        </button>
      )}
      {/* Scrolling to the form's end could move "Dismiss" under the finger that has tapped "Approve plan". */}
      {awaitsApproval(task) && outcome}
      {label && (
        <label>
          {label}
          <textarea required={!needsNoText} rows={2} value={draft.field.value} onInput={onInput} />
        </label>
      )}
      <div class="row">
        {label && (
          <button type="submit" class={isMainAction ? 'primary' : ''} aria-disabled={isBusy}>
            {button}
          </button>
        )}
        {(status === 'failed' || status === 'needs-answer' || !isEnded(task)) && (
          <button
            key={isEnded(task)}
            type="button"
            class="plain"
            aria-disabled={isBusy}
            onClick={isEnded(task) ? dismiss : cancel}
          >
            {isEnded(task) ? 'Dismiss' : 'Cancel task'}
          </button>
        )}
        {hasParts && (
          <button type="button" class="plain" aria-disabled={isBusy} onClick={cancel}>
            Stop all parts
          </button>
        )}
      </div>
      {!awaitsApproval(task) && outcome}
    </form>
  );
}

const linkTextOf = (task: TaskJson | undefined): string =>
  task?.status !== 'needs-answer'
    ? 'Show the earlier task'
    : awaitsApproval(task)
      ? 'Show the plan'
      : 'Answer the question';

function describeRestart(task: TaskJson | undefined): string {
  if (task?.status === 'needs-answer')
    return `The agent for this issue waits for ${awaitsApproval(task) ? 'you to approve its plan' : 'your answer to a question'}. Starting again begins from scratch.`;
  const pull = task?.status === 'in-review' && parsePullKey(task.key) === null && task.result?.pullRequest;
  if (pull)
    return `This issue has the open pull request #${pull.number}. Starting again opens a second one. To change #${pull.number} instead, send a request in the earlier task.`;
  const savedWork =
    task?.stoppedWorkUntil === undefined
      ? ''
      : ' from scratch. To continue the saved work, use Retry in the earlier task';
  return `The task for this issue has already ended${task ? ` (${statusWord(task)})` : ''}. You can start a new one${savedWork}.`;
}

export function NewTask({ status: { tasks, watches } }: { status: StatusJson }) {
  const { run, outcome, isBusy } = useAction();
  const repo = useDraft('repo', watches.length === 1 ? watches[0]?.repository : '');
  const [prompt, issue, plan] = [useDraft('prompt'), useDraft('issue'), useDraft('plan')];
  const [ended, setEnded] = useState({ form: '', task: '', linkText: '' });
  const repositories = new Set([...watches, ...tasks].map(({ repository }) => repository));
  const subject = issue.text === '' ? { prompt: prompt.text } : { issue: issue.text };
  const fields = { repo: repo.text, ...subject, ...(plan.text !== '' && { plan: true }) };
  const form = JSON.stringify(fields);
  const again = ended.form === form;
  const submit = run(async () => {
    if ((prompt.text === '') === (issue.text === ''))
      throw new Error('Enter either a description of the task or an issue number.');
    const from = location.hash;
    const reply = await sendOnce(form, (requestId) => call('submit', { body: { ...fields, requestId, again } }));
    if (reply.type === 'existing' && reply.ended && issue.text !== '') {
      setEnded({ form, task: reply.task, linkText: linkTextOf(reply.view) });
      return describeRestart(reply.view);
    }
    lastRemark = { task: 'task' in reply ? reply.task : '', text: follow(reply, from) };
    for (const draft of [prompt, issue, plan]) draft.set('');
    return '';
  });
  return (
    <form onSubmit={submit}>
      <h2 tabIndex={-1}>New task</h2>
      <label>
        Repository
        <input required list="repositories" placeholder="owner/name" autocapitalize="off" {...repo.field} />
      </label>
      <datalist id="repositories">
        {[...repositories].map((name) => (
          <option key={name} value={name} />
        ))}
      </datalist>
      <label>
        What should the agent do?
        <textarea rows={6} {...prompt.field} />
      </label>
      <label>
        Or the number of an issue
        <input inputMode="numeric" {...issue.field} />
      </label>
      <label class="row">
        <input type="checkbox" checked={plan.text !== ''} onChange={() => plan.set(plan.text === '' ? 'yes' : '')} />
        Plan first: change nothing until I approve
      </label>
      <button type="submit" class="primary" aria-disabled={isBusy}>
        {again ? 'Start again' : 'Start task'}
      </button>
      {outcome}
      {again && <a href={`#/tasks/${ended.task}`}>{ended.linkText}</a>}
    </form>
  );
}
