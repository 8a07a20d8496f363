import { html, raw } from 'hono/html';
import { pluralize, sanitizeLine, sanitizeName } from '../../../../base/console-text.ts';
import { formatUsd } from '../../../../protocol/values/money.ts';
import { groupHeadings, groupTasks } from '../../../../view/groups.ts';
import { lostPeerText, peerActivity, titlesByWorker } from '../../../../view/peer-text.ts';
import { type StatusLabel, taskStatusLabel } from '../../../../view/status-label.ts';
import type { TaskJson } from '../../../../view/task-json.ts';
import { createNameLookup, nextStepText, webUrlOf } from '../../../../view/task-text.ts';
import { createTitleFormatter, type TitleFormatter } from '../../../../view/titles.ts';
import type { StatusJson } from '../../json.ts';
import { pageScript, pageStyle } from './assets.ts';

type Html = ReturnType<typeof html>;

/** Large enough for the tasks of one night. `peer tasks` lists all tasks. */
const maxTasksPerGroup = 50;

/** Renders untrusted text. `html` escapes all interpolated values, so text from an issue can never become markup. */
const renderText = (content: string): Html => html`<bdi>${sanitizeLine(content)}</bdi>`;

const renderStatusLabel = ({ text: content, tone }: StatusLabel): Html =>
  html`<span class="${tone}">${renderText(content)}</span>`;

/** Renders the same groups and wording as `peer status`. */
export function renderStatus(status: StatusJson, nowMs: number): Html {
  const { mesh, peers, lost, tasks, spend } = status;
  const titleOf = createTitleFormatter(tasks);
  const titles = titlesByWorker(tasks, titleOf);
  const renderRow = (name: string, label: StatusLabel): Html =>
    html`<li><span>${renderText(name)}</span>${renderStatusLabel(label)}</li>`;
  return html`<header>
      <h1>${renderText(mesh)}</h1>
      <span class="dim">${pluralize(peers.length, 'PC')}${spend.meshUsd > 0 ? ` · ${formatUsd(spend.meshUsd)} today` : ''}</span>
    </header>
    ${renderGroups(status, titleOf, nowMs)}
    <section>
      <h2>PCs</h2>
      <ul>
        ${peers.map((peer) => renderRow(sanitizeName(peer.name), peerActivity(peer, titles.get(peer.peer), nowMs)))}
        ${lost.map((peer) => renderRow(sanitizeName(peer.name), { text: lostPeerText(peer, nowMs), tone: 'warn' }))}
      </ul>
    </section>`;
}

function renderGroups(status: StatusJson, titleOf: TitleFormatter, nowMs: number): readonly Html[] | Html {
  const nameOf = createNameLookup(status);
  const groups = groupTasks(status.tasks, nowMs);
  if (groups.length === 0) return html`<p class="dim">No tasks yet.</p>`;
  return groups.map(({ name, tasks }) => {
    const visibleTasks = tasks.slice(0, maxTasksPerGroup);
    return html`<section>
      <h2 class="${name === 'person' ? 'act' : 'plain'}">${groupHeadings[name]} <span class="dim">${tasks.length}</span></h2>
      <ul>
        ${visibleTasks.map((task) => {
          const nextStep = name === 'person' ? nextStepText(task, nameOf) : null;
          return html`<li>
            <span>${renderTaskLink(task, titleOf(task))}</span>${renderStatusLabel(taskStatusLabel(task, name, nameOf, nowMs))}
            ${nextStep === null ? '' : html`<span class="dim">${renderText(nextStep)}</span>`}
          </li>`;
        })}
      </ul>
    </section>`;
  });
}

function renderTaskLink(task: TaskJson, title: string): Html {
  const url = webUrlOf(task);
  const isHttpUrl = url !== null && /^https?:\/\//.test(url);
  return isHttpUrl
    ? html`<a href="${url}" target="_blank" rel="noreferrer">${renderText(title)}</a>`
    : renderText(title);
}

const renderDocument = (title: string, nonce: string, body: Html): Html => html`<!doctype html>
  <html lang="en">
    <head>
      <meta charset="utf-8" />
      <meta name="viewport" content="width=device-width, initial-scale=1" />
      <title>${sanitizeLine(title)}</title>
      <link rel="icon" href="data:," />
      <style nonce="${nonce}">
        ${raw(pageStyle)}
      </style>
    </head>
    <body>
      ${body}
    </body>
  </html>`;

export const renderStatusPage = (status: StatusJson, nowMs: number, nonce: string): Html =>
  renderDocument(
    status.mesh,
    nonce,
    html`<main>${renderStatus(status, nowMs)}</main>
      <script type="module" nonce="${nonce}">
        ${raw(pageScript)}
      </script>`,
  );

/**
 * Renders the sign-in page. The user redeems the one-time code by submitting a form, so that link previews do not
 * consume the code.
 */
export const renderSignInPage = (code: string, nonce: string): Html =>
  renderDocument(
    'issue-mesh',
    nonce,
    html`<main>
      <h1>issue-mesh</h1>
      ${
        code === ''
          ? html`<p>To see this page, run <code>peer status --link</code> on the PC and open the link.</p>`
          : html`<form method="post" action="/sign-in">
              <input type="hidden" name="code" value="${code}" />
              <p><button>Show the mesh on this device</button></p>
            </form>`
      }
    </main>`,
  );
