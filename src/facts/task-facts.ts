import { ago, localTime, nameText } from '../base/console-text.ts';
import { usdText } from '../protocol/values/money.ts';
import type { TaskJson } from './task-json.ts';
import {
  hasLostMajority,
  isEnded,
  isForked,
  modelsText,
  type Names,
  nextText,
  resultText,
  savedText,
  statusWord,
} from './task-text.ts';
import { whyItWaits } from './why-it-waits.ts';
import { whyThisPc } from './why-this-pc.ts';

/** What people are told about a task, in the same words everywhere. Each place picks the facts that it has room for. */

/** Null: there is nothing to say. */
export type Fact = readonly [label: string, text: string | null];

/** The most important first: there may be room for no others. */
export function taskFacts(task: TaskJson, nameOf: Names, nowMs: number = Date.now()): readonly Fact[] {
  const { id, result, cancelPending, retriedAs, answered, retryOf, duplicateOf, progress, costUsd, budgetUsd } = task;
  return [
    ['result', result && resultText(task)],
    resolutionFact(task, nowMs),
    ['next', nextText(task, nameOf)],
    [statusWord(task), whyItWaits(task)],
    [
      'cancel',
      cancelPending
        ? `pending until most of the PCs that store it are back; \`peer adopt ${id.slice(0, 8)}\` withdraws it`
        : null,
    ],
    [answered === undefined ? 'retried' : 'goes on', retriedAs && `as ${retriedAs.slice(0, 8)}`],
    ['now', isEnded(task) ? null : progress && `${progress.text} · ${ago(nowMs - Date.parse(progress.at))} ago`],
    ['why', whyThisPc(task, nameOf)],
    ['saved', savedText(task, nowMs)],
    ['cost', costUsd === null && budgetUsd === null ? null : usdText(costUsd ?? 0, budgetUsd)],
    ['model', modelsText(task)],
    ['twice?', isForked(task) && !hasLostMajority(task) ? 'a disconnected PC may also be working on it' : null],
    ['retry of', retryOf?.slice(0, 8) ?? null],
    ['duplicate', duplicateOf && `of ${duplicateOf.slice(0, 8)}`],
  ];
}

function resolutionFact({ resolution }: TaskJson, nowMs: number): Fact {
  if (resolution === undefined) return ['', null];
  const { state, at, by } = resolution;
  return [state, `${localTime(at, nowMs)}${by === null ? '' : ` by ${nameText(by)}`}`];
}
