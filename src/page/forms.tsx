import { useState } from 'preact/hooks';
import { messageOf } from '../base/exit.ts';
import type { StatusJson, SubmitReplyJson } from '../peer/control/schemas.ts';
import type { TaskJson } from '../view/task-json.ts';
import { isEnded } from '../view/task-text.ts';
import { call } from './api.ts';
import { Line } from './text.tsx';

/** Runs one action at a time, and shows the sentence that it returns or throws. */
export function useAction() {
  const [state, setState] = useState({ text: '', tone: '', isBusy: false });
  const run = (action: () => Promise<string>) => async (event: Event) => {
    event.preventDefault();
    if (state.isBusy) return;
    setState({ text: 'Sending…', tone: 'quiet', isBusy: true });
    await action().then(
      (text) => setState({ text, tone: 'quiet', isBusy: false }),
      (error) => setState({ text: messageOf(error), tone: 'act', isBusy: false }),
    );
  };
  const outcome = (
    <p role="status" class={`outcome ${state.tone}`}>
      <Line text={state.text} />
    </p>
  );
  return { run, outcome };
}

/** What a person has typed. It outlives a visit to another task, and a reload. */
function useDraft(name: string) {
  const [value, setValue] = useState(sessionStorage.getItem(name) ?? '');
  const set = (text: string): void => {
    sessionStorage.setItem(name, text);
    setValue(text);
  };
  const onInput = (event: { currentTarget: { value: string } }) => set(event.currentTarget.value);
  return { field: { value, onInput }, text: value.trim(), clear: () => set('') };
}

/** Opens the task in which the work goes on. */
function follow(reply: SubmitReplyJson): string {
  if (reply.type === 'refused') throw new Error(reply.reason);
  location.hash = `/tasks/${reply.task}`;
  return reply.type === 'noted' ? 'The agent has your note.' : 'The agent will get your note.';
}

function replyWords(task: TaskJson): readonly [label: string, button: string] | null {
  if (task.status === 'needs-answer') return ['Your answer', 'Send answer'];
  if (task.status === 'in-review') return ['Ask for more on this branch', 'Send request'];
  if (task.status === 'failed' && !task.pruned) return ['Or tell the agent what to do differently', 'Retry with this'];
  return isEnded(task) ? null : ['A note for the agent', 'Send note'];
}

export function TaskActions({ task }: { task: TaskJson }) {
  const { id, status } = task;
  const { run, outcome } = useAction();
  const draft = useDraft(id);
  // The task may end while a person types.
  const [label, button] = replyWords(task) ?? (draft.text === '' ? [] : ['Your message', 'Send']);
  const answer = async (text: string) => follow(await call('retry', { id, body: { answer: text } }));
  const send = run(async () => {
    const text = await answer(draft.text);
    draft.clear();
    return text;
  });
  const retry = run(async () => follow(await call('retry', { id })));
  const dismiss = run(() => call('dismiss', { id }).then(() => 'Dismissed.'));
  const cancel = run(async () => {
    if (!confirm('Cancel this task? Its saved work is deleted.')) return '';
    const { type } = await call('cancel', { id });
    if (type === 'cancel-pending') return 'It will be cancelled when most of the PCs that store it are back.';
    return type === 'cancelled' ? 'Cancelled.' : 'It is too late to cancel.';
  });
  const hasShortcut = status === 'failed';
  return (
    <form onSubmit={send}>
      {hasShortcut && (
        <button type="button" class="primary" onClick={retry}>
          Retry
        </button>
      )}
      {label && (
        <label>
          {label}
          <textarea required rows={2} {...draft.field} />
        </label>
      )}
      <div class="row">
        {label && (
          <button type="submit" class={status === 'needs-answer' && !hasShortcut ? 'primary' : ''}>
            {button}
          </button>
        )}
        {(status === 'failed' || status === 'needs-answer' || !isEnded(task)) && (
          <button type="button" class="plain" onClick={isEnded(task) ? dismiss : cancel}>
            {isEnded(task) ? 'Dismiss' : 'Cancel task'}
          </button>
        )}
      </div>
      {outcome}
    </form>
  );
}

export function NewTask({ status: { tasks, watches } }: { status: StatusJson }) {
  const { run, outcome } = useAction();
  const [repo, prompt, issue] = [useDraft('repo'), useDraft('prompt'), useDraft('issue')];
  const repositories = new Set([...watches, ...tasks].map(({ repository }) => repository));
  const submit = run(async () => {
    if ((prompt.text === '') === (issue.text === ''))
      throw new Error('Describe the task, or name an issue, but not both.');
    const subject = issue.text === '' ? { prompt: prompt.text } : { issue: issue.text };
    follow(await call('submit', { body: { repo: repo.text, ...subject } }));
    for (const draft of [prompt, issue]) draft.clear();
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
      <button type="submit" class="primary">
        Start task
      </button>
      {outcome}
    </form>
  );
}
