import { render } from 'preact';
import { useEffect, useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks';
import { pluralize } from '../base/console-text.ts';
import { formatUsd } from '../protocol/values/money.ts';
import { filterGroups } from '../view/filter.ts';
import { groupWork } from '../view/groups.ts';
import { markBlockingAnswers } from '../view/notices/waiting-issues.ts';
import { workTitleOf } from '../view/task/follow-ups.ts';
import { createNameLookup } from '../view/text/task-text.ts';
import { piecesOfWork, workWithStep } from '../view/work.ts';
import { canAct, signIn } from './api.ts';
import { NewTask, useAction } from './forms.tsx';
import { useKeys } from './keys.ts';
import { nowMs, useMesh } from './live.ts';
import { useNews } from './news.ts';
import { badgeOf, Filter, NextResult, Peers, WorkList } from './overview.tsx';
import { WorkPage } from './task.tsx';

/** The part of the address after `#`: `/`, `/new` or `/tasks/ID`. */
function usePath(): string {
  const [hash, setHash] = useState(location.hash);
  useEffect(() => addEventListener('hashchange', () => setHash(location.hash)), []);
  return hash.slice(1) || '/';
}

/** Moves the focus to a view that has opened, or back to its row. Keeps it on a row that moves to another group. */
function useFocus(path: string, workId: string | undefined): void {
  const focusedId = document.activeElement?.id ?? '';
  const lastWorkId = useRef('');
  useLayoutEffect(() => document.getElementById(focusedId)?.focus({ preventScroll: true }));
  useLayoutEffect(() => {
    if (path === '/') return document.getElementById(lastWorkId.current)?.focus();
    lastWorkId.current = workId ?? '';
    document.querySelector<HTMLElement>('main h2')?.focus({ preventScroll: true });
    scrollTo(0, 0);
  }, [path, workId]);
}

function App() {
  const { status, connection } = useMesh();
  const path = usePath();
  const task = status?.tasks.find(({ id }) => path === `/tasks/${id}`);
  const pieces = useMemo(() => status && markBlockingAnswers(piecesOfWork(status.tasks), status), [status]);
  const [filter, setFilter] = useState('');
  const work = task && workWithStep(pieces ?? [], task.duplicateOf ?? task.id);
  const news = useNews(pieces, work);
  useFocus(path, work?.id);
  useKeys(pieces ?? [], work);
  document.title = (work && workTitleOf(work.origin)) ?? status?.mesh ?? 'issue-mesh';
  if (status === null || pieces === null)
    return (
      <main class="gate">
        <h1>issue-mesh</h1>
        {connection === 'signed-out' ? (
          <p>
            To sign in, run <code>peer status --link</code> on the PC and open the link.
          </p>
        ) : (
          <p>Connecting to the PC…</p>
        )}
      </main>
    );
  const { mesh, peers, spend } = status;
  const nameOf = createNameLookup(status);
  const groups = filterGroups(groupWork(pieces, nowMs()), filter, nameOf, nowMs(), (one) => badgeOf(one)[0]);
  return (
    <>
      <header class="row">
        <h1>
          <a href="#/">{mesh}</a>
        </h1>
        <span class="quiet">
          {pluralize(peers.length, 'PC')}
          {spend.meshUsd > 0 && ` · ${formatUsd(spend.meshUsd, spend.meshDailyBudgetUsd)} today`}
        </span>
        {canAct() ? (
          <a href="#/new" class="button">
            New task
          </a>
        ) : (
          <span class="badge quiet">Read-only</span>
        )}
      </header>
      {connection === 'lost' && <p role="alert">No connection to the PC. Showing the last known state.</p>}
      <div class={path === '/' ? 'panes' : 'panes opened'}>
        <WorkList status={status} groups={groups} isFiltered={filter.trim() !== ''} news={news} openId={work?.id}>
          {pieces.length > 0 && <Filter value={filter} onChange={setFilter} />}
        </WorkList>
        <main>
          {path === '/' ? (
            <Peers status={status} />
          ) : (
            <div class="row pager">
              <a href="#/">‹ All work</a>
              {work && <NextResult groups={groups} openId={work.id} />}
            </div>
          )}
          {path === '/new' && canAct() && <NewTask status={status} />}
          {work && (
            <WorkPage
              key={work.id}
              work={work}
              parent={pieces?.find(({ parts }) => parts?.some((part) => part.work?.id === work.id))}
              nameOf={nameOf}
              isConnected={connection === 'open'}
            />
          )}
          {work && (
            <p class="end">
              <NextResult groups={groups} openId={work.id} />
            </p>
          )}
          {path.startsWith('/tasks/') && !work && <p>This PC does not know the task yet.</p>}
        </main>
      </div>
    </>
  );
}

/** It takes a click, so that the preview of a link in a chat does not use up the code. */
function SignIn({ code }: { code: string }) {
  const { run, outcome, isBusy } = useAction();
  const submit = run(async () => {
    await signIn(code);
    location.replace('/');
    return '';
  });
  return (
    <main class="gate">
      <h1>issue-mesh</h1>
      <button type="button" class="primary" aria-disabled={isBusy} onClick={submit}>
        Sign in on this device
      </button>
      {outcome}
      <a href="/">I have signed in before</a>
    </main>
  );
}

const code = new URLSearchParams(location.search).get('code');
render(code === null ? <App /> : <SignIn code={code} />, document.body);
