import type { ComponentChildren } from 'preact';
import { formatElapsed } from '../base/console-text.ts';
import type { StatusJson } from '../peer/control/schemas/peer.ts';
import { formatUsd } from '../protocol/values/money.ts';
import { hasConcern } from '../view/concerns/concerns.ts';
import { isBad } from '../view/concerns/head.ts';
import { type Group, groupHeadings, groupNotes, rowsOf, type WorkRow } from '../view/groups.ts';
import { isInParts, totalCostOf } from '../view/parts.ts';
import type { PeerJson } from '../view/peer-json.ts';
import { workSubjectOf, workTitleOf } from '../view/task/follow-ups.ts';
import type { Status } from '../view/task/statuses.ts';
import { headlines } from '../view/text/checks/headline.ts';
import { fixHeadlineOf, headlineOfHead } from '../view/text/checks/verdict-text.ts';
import { rowOf } from '../view/text/merge/merge-table.ts';
import { listQuotas, type QuotaText } from '../view/text/models/quota-text.ts';
import { findEndedPart, parentTexts } from '../view/text/parts-text.ts';
import { lostPeerText, payersText, peerActivity, slotsText, titlesByWorker } from '../view/text/peer-text.ts';
import { needsPermission } from '../view/text/permission-text.ts';
import { nameAbsentPcs } from '../view/text/placement/wait-reason.ts';
import { isUpForReview, listRowFacts, pullNameTexts, rowLabel, stateTexts } from '../view/text/status-label.ts';
import { createNameLookup, failureText, type PeerNameLookup } from '../view/text/task-text.ts';
import type { Tone } from '../view/text/tone.ts';
import { cannotTestText } from '../view/text/unfit-text.ts';
import { findMergeReason, isMerging, type Work } from '../view/work.ts';
import { filterId, hrefOf } from './keys.ts';
import { nowMs } from './live.ts';
import { MeshNotices } from './notices.tsx';
import { Line } from './text.tsx';

/** Enough for the work of one night. */
const maxEndedRows = 50;

const badges: Readonly<Record<Status, readonly [string, Tone]>> = {
  waiting: ['Waiting', 'quiet'],
  working: ['Working', 'plain'],
  'needs-answer': ['Question', 'warn'],
  'in-review': ['Ready', 'good'],
  merged: ['Merged', 'good'],
  closed: ['Closed', 'quiet'],
  failed: ['Failed', 'act'],
  cancelled: ['Cancelled', 'quiet'],
  continued: ['Continued', 'quiet'],
  dismissed: ['Dismissed', 'quiet'],
  newer: ['Unknown', 'quiet'],
};

export function badgeOf(work: Work): readonly [string, Tone] {
  const { status, waitsFor, head, current, concerns } = work;
  if (waitsFor === 'approval') return ['Plan', 'warn'];
  if (waitsFor === 'parts') return findEndedPart(work) ? ['Question', 'warn'] : ['In parts', 'plain'];
  if (current.parts?.state === 'stopped') return ['Stopped', 'quiet'];
  if (current.afterParts && current.result?.nothingToDo) return ['Done', 'good'];
  if (work.isBlocking) return ['Blocks other issues', 'warn'];
  if (needsPermission(current)) return ['Needs permission', 'warn'];
  if (waitsFor === 'help') return ['Blocked', 'act'];
  if (isMerging(work)) return ['Merging', 'plain'];
  // The facts beside the badge say why.
  if (waitsFor === 'fix') return [headlines[fixHeadlineOf(work).state].label, 'act'];
  const wait = waitsFor === 'review' ? findMergeReason(work) : null;
  // No poll has asked the forge, so the forge is not what the pull request waits for.
  if (wait === 'forge-pending' && work.pull?.unknownSince !== undefined) return ['Not polled', 'quiet'];
  if (wait !== null) return [rowOf(wait).label, 'warn'];
  if (waitsFor === 'review' && hasConcern(concerns, 'work-left-out')) return ['Incomplete', 'warn'];
  if (waitsFor === 'review' && head && (head.verdict === 'unverified' || isBad(head)))
    return [headlines[headlineOfHead(head).state].label, 'warn'];
  return current.result?.nothingToDo ? ['Nothing to do', 'good'] : badges[status];
}

export const ago = (at: string): string => `${formatElapsed(nowMs() - Date.parse(at))} ago`;

/** The status of a piece of work, where it belongs, what it has cost, and when it last changed. */
export function Facts({ work }: { work: Work }) {
  const [text, tone] = badgeOf(work);
  const costUsd = totalCostOf(work);
  return (
    <span class="facts">
      <span class={`badge ${tone}`}>{text}</span>
      <span class="clipped">{workSubjectOf(work.origin).replace(/^.*\/(?=.)/, '')}</span>
      {costUsd !== null && <span>{formatUsd(costUsd)}</span>}
      <span>{ago(work.changedAt)}</span>
    </span>
  );
}

export function stateLineOf(work: Work, nameOf: PeerNameLookup): string {
  const { waitsFor, status, current } = work;
  if (waitsFor === 'approval') return 'The plan is waiting for your approval.';
  if (work.parts && (isInParts(current) || current.result?.nothingToDo)) return parentTexts(work).join(' · ');
  if (waitsFor === null && status === 'cancelled') return failureText(current) ?? '';
  const absentPcs = nameAbsentPcs(current);
  const progress = waitsFor === 'agent' && current.progress?.text;
  return [...pullNameTexts(work), absentPcs && `needs ${absentPcs}`, ...stateTexts(work, nameOf, nowMs()), progress]
    .filter(Boolean)
    .join(' · ');
}

/** Leaves out what the badge says. A fact such as "conflict waits in line" keeps its other words. */
function ReviewFacts({ work, nameOf }: { work: Work; nameOf: PeerNameLookup }) {
  const badge = badgeOf(work)[0].toLowerCase();
  const facts = listRowFacts(work, nameOf, nowMs())
    .map(({ text, tone }) => ({ text: text.startsWith(badge) ? text.slice(badge.length).trim() : text, tone }))
    .filter(({ text }) => text !== '');
  return (
    <span class="review">
      {facts.map(({ text, tone }) => (
        <span key={text} class={tone}>
          <Line text={text} />{' '}
        </span>
      ))}
    </span>
  );
}

interface PartListProps {
  readonly parent: Work;
  readonly nameOf: PeerNameLookup;
  readonly openId?: string | undefined;
}

/** The parts of an issue. One that has started leads to its own work. */
export function PartList({ parent, nameOf, openId }: PartListProps) {
  const toItem = (row: WorkRow) => {
    if (row.part === undefined) return null;
    const { number, title, issue, work } = row.part;
    const { text, tone } = rowLabel(row, nameOf, nowMs());
    const content = (
      <>
        <span>
          {number}. <Line text={title} /> {issue !== null && <span class="quiet">#{issue}</span>}
        </span>
        <span class={`state ${tone}`}>
          <Line text={[text, work?.costUsd && formatUsd(work.costUsd)].filter(Boolean).join(' · ')} />
        </span>
      </>
    );
    return (
      <li key={number}>
        {work === null ? (
          <p class="card">{content}</p>
        ) : (
          <a href={hrefOf(work)} class="card" aria-current={work.id === openId}>
            {content}
          </a>
        )}
      </li>
    );
  };
  return (
    <ol class="parts" aria-label="Parts">
      {rowsOf(parent, nowMs()).map(toItem)}
    </ol>
  );
}

export const Filter = ({ value, onChange }: { value: string; onChange: (value: string) => void }) => (
  <search class="row">
    <input
      id={filterId}
      type="search"
      aria-label="Filter"
      placeholder="Filter by title, number or status"
      value={value}
      onInput={(event) => onChange(event.currentTarget.value)}
    />
    <span class="keys quiet">
      <kbd>j</kbd> <kbd>k</kbd> move · <kbd>o</kbd> open the pull request · <kbd>/</kbd> filter
    </span>
  </search>
);

/** Leads through the results that wait for a person. After an approval has moved this one away, it leads to the first. */
export function NextResult({ groups, openId }: { groups: readonly Group[]; openId: string }) {
  const results = groups
    .flatMap(({ rows }) => rows)
    .filter(({ group, work }) => (group === 'person' || group === 'review') && isUpForReview(work));
  const next = results[results.findIndex(({ id }) => id === openId) + 1];
  return next ? <a href={hrefOf(next.work)}>Next result ›</a> : null;
}

interface WorkListProps {
  readonly status: StatusJson;
  readonly groups: readonly Group[];
  readonly isFiltered: boolean;
  /** Stands above the list. */
  readonly children: ComponentChildren;
  readonly news: ReadonlySet<string>;
  readonly openId: string | undefined;
}

export function WorkList({ status, groups, isFiltered, news, openId, children }: WorkListProps) {
  const nameOf = createNameLookup(status);
  const toCard = (work: Work) => (
    <a key={work.id} id={work.id} href={hrefOf(work)} class="card work" aria-current={work.id === openId}>
      <strong>
        {news.has(work.id) && <span class="new">New</span>}
        <Line text={workTitleOf(work.origin)} />
      </strong>
      {isUpForReview(work) ? (
        <ReviewFacts work={work} nameOf={nameOf} />
      ) : (
        <span class="clipped">
          <Line text={stateLineOf(work, nameOf)} />
        </span>
      )}
      <Facts work={work} />
    </a>
  );
  const toRows = (work: Work) => [
    toCard(work),
    work.parts && <PartList key={`parts ${work.id}`} parent={work} nameOf={nameOf} openId={openId} />,
  ];
  return (
    <nav aria-label="Work">
      <MeshNotices status={status} />
      {children}
      {groups.length === 0 && <p class="quiet">{isFiltered ? 'No work matches the filter.' : 'No work yet.'}</p>}
      {groups.flatMap(({ name, pieces: members }) => {
        const newCount = members.filter(({ id }) => news.has(id)).length;
        const isFolded = !isFiltered && (name === 'merged' || name === 'ended');
        const heading = (
          <h2 key={name}>
            {groupHeadings[name]} <span class="quiet">{members.length}</span>
            {groupNotes[name] && <small class="quiet"> · {groupNotes[name]}</small>}
            {isFolded && newCount > 0 && <span class="new">{newCount} new</span>}
          </h2>
        );
        if (!isFolded) return [heading, ...members.flatMap(toRows)];
        return (
          <details key={name}>
            <summary>{heading}</summary>
            {members.slice(0, maxEndedRows).flatMap(toRows)}
          </details>
        );
      })}
    </nav>
  );
}

function PeerCard({ peer, titles: [title, ...otherTitles] }: { peer: PeerJson; titles: readonly string[] }) {
  const { text, tone } = peerActivity(peer, title, nowMs());
  const limit = cannotTestText(peer);
  const payers = payersText(peer);
  return (
    <p class="card">
      <strong>{peer.name}</strong>
      {[text, ...(text === title ? otherTitles : [])].map((line, index) => (
        <span key={index} class={tone}>
          <Line text={line} />
        </span>
      ))}
      <span class="facts">
        {peer.specialties.map((specialty) => (
          <span key={specialty} class="badge quiet">
            {specialty}
          </span>
        ))}
        <span>{slotsText(peer)} in use</span>
      </span>
      {payers !== null && <span class="facts">Paid by {payers}</span>}
      {listQuotas(peer, nowMs()).map((quota) => (
        <Quota key={quota.agent} quota={quota} />
      ))}
      {limit !== null && <span class="warn">{limit}</span>}
    </p>
  );
}

function Quota({ quota: { agent, age, windows } }: { quota: QuotaText }) {
  return (
    <span class="quota">
      <span class="quiet">
        Subscription of {agent}, {age}
      </span>
      {windows.map(({ name, text, leftPercent }) => (
        <label key={name}>
          {name}: {text}
          <meter value={leftPercent} max={100} low={20} optimum={100} />
        </label>
      ))}
    </span>
  );
}

export function Peers({ status: { peers, lost, tasks } }: { status: StatusJson }) {
  const titles = titlesByWorker(tasks, ({ title }) => title);
  return (
    <>
      <h2>PCs</h2>
      {peers.map((peer) => (
        <PeerCard key={peer.peer} peer={peer} titles={titles.get(peer.peer) ?? []} />
      ))}
      {lost.map((peer) => (
        <p key={`lost ${peer.peer}`} class="card">
          <strong>{peer.name}</strong>
          <span class="warn">{lostPeerText(peer, nowMs())}</span>
        </p>
      ))}
    </>
  );
}
