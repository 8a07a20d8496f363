import { describe, expect, it } from 'vitest';
import { decodeGossip, decodeHello, encodeMessage } from '../../src/protocol/codec.ts';
import type { Message } from '../../src/protocol/messages.ts';
import { signTask, verifyTask } from '../../src/protocol/record.ts';
import {
  assign,
  endAttempt,
  initialState,
  isInUnknownPhase,
  isTerminal,
  terminalPhaseOf,
} from '../../src/protocol/state.ts';
import { stampOf } from '../../src/protocol/summary.ts';
import { isSupportedDraft } from '../../src/protocol/task/draft.ts';
import { tombstoneOf } from '../../src/protocol/tombstone.ts';
import { decodeCbor, encodeCbor } from '../../src/protocol/values/cbor.ts';
import { wallMs } from '../../src/protocol/values/ids.ts';
import { Limits } from '../../src/protocol/values/limits.ts';
import { decodeFrame } from '../support/network/frames.ts';
import { body, gossips, hello, messages, other, peer } from './samples.ts';

const now = wallMs(1_800_000_000_000);
const later = { since: 5, with: { parts: ['a', 'b'] } };
const signature = new Uint8Array(64);
const version = { ballot: { number: 3, peer, incarnation: 2 }, seq: 4 };
const attempts = assign(initialState, other, wallMs(1)).attempts;

/** Reads a message of a newer program. */
function read(sent: object): Message {
  const frame = decodeFrame(encodeCbor([sent]), now);
  const [message] = frame.ok ? frame.value.messages : [];
  if (message === undefined) throw new Error(`rejected: ${JSON.stringify(frame)}`);
  return message;
}

const summaryWith = (changed: object) => ({
  ...messages.summary,
  summary: { ...messages.summary.summary, ...changed },
});
const stateWith = (changed: object) => ({ ...messages.accept, value: { ...initialState, attempts, ...changed } });
const outcome = { ...messages.outcome, outcome: { type: 'postponed', ...later } };
const declined = { why: { code: 'on-strike', ...later }, until: null };

describe('a value that only newer programs know', () => {
  it.each<[string, object, object]>([
    ['phase', stateWith({ phase: { name: 'paused', ...later } }), { value: { phase: { name: 'newer' } } }],
    ['outcome, told by a worker', outcome, { outcome: { type: 'failed', final: true } }],
    [
      'outcome, in a state',
      stateWith({ attempts: [{ ...attempts[0], outcome: { type: 'postponed', ...later } }] }),
      { value: { attempts: [{ outcome: { type: 'failed', reason: expect.stringMatching(/^newer: /) } }] } },
    ],
    [
      'end, in a tombstone',
      { ...messages.tombstone, tombstone: { ...messages.tombstone.tombstone, end: { name: 'archived', ...later } } },
      { tombstone: { end: { name: 'failed', reason: expect.stringMatching(/^newer: /) } } },
    ],
    [
      'priority, in a tombstone',
      { ...messages.tombstone, tombstone: { ...messages.tombstone.tombstone, priority: 'urgent' } },
      { tombstone: { priority: 'urgent' } },
    ],
    [
      'answer to a call for bids',
      { ...messages.answer, answer: { type: 'maybe', ...later } },
      { answer: { type: 'decline', why: { code: 'newer' } } },
    ],
    [
      'cause',
      summaryWith({ stalled: [{ ...declined, count: 1, names: [] }] }),
      { summary: { stalled: [{ why: { code: 'newer' } }] } },
    ],
    [
      'fact in a known cause',
      {
        ...messages.answer,
        answer: { type: 'decline', until: null, why: { code: 'login-rejected', login: 'iris', said: '' } },
      },
      { answer: { type: 'decline', why: { code: 'login-rejected' } } },
    ],
  ])('is kept and passed on unchanged: %s', (_, sent, understood) => {
    const message = read(sent);
    expect(message).toMatchObject(understood);
    expect(decodeCbor(encodeMessage(message))).toEqual(decodeCbor(encodeCbor(sent)));
  });

  it.each<[string, object, boolean]>([
    ['source', { source: { type: 'mail', ...later } }, false],
    ['repository', { repository: { type: 'jj', ...later } }, false],
    [
      'kind of follow-up',
      { source: { type: 'pull', number: 7, url: 'https://example.test/7', branch: 'b', why: 'queue', threads: [] } },
      false,
    ],
    ['priority', { priority: 'urgent' }, true],
    ['event that started it', { source: { ...body.source, trigger: { event: 'assigned', by: 'ann', at: 5 } } }, true],
  ])('is in the next round of a task, too: %s', (_, changed, isDoable) => {
    const task = verifyTask({ bytes: encodeCbor({ ...body, ...changed }), signature }, () => true, now);
    if ('invalid' in task) throw new Error(task.invalid);
    expect(isSupportedDraft(task.body)).toBe(isDoable);
    const next = signTask({ ...task.body, round: 2 }, () => signature);
    expect(decodeCbor(next.signed.bytes)).toEqual({ ...body, ...changed, round: 2 });
  });

  it('is as large as a stored value may be, and no larger', () => {
    const ofSize = (bytes: number) => encodeCbor([{ ...outcome, outcome: { type: 'later', more: 'x'.repeat(bytes) } }]);
    expect(decodeFrame(ofSize(Limits.newerValue - 50), now)).toMatchObject({ value: { rejected: [] } });
    expect(decodeFrame(ofSize(Limits.newerValue), now)).toMatchObject({ value: { messages: [] } });
  });

  it('gives a peer neither seats nor work if it is its role', () => {
    expect(decodeHello(encodeCbor({ ...hello, role: 'archive' }), now)).toMatchObject({ value: { role: 'client' } });
  });

  it('hides no other fact about a pull request', () => {
    const [pull] = gossips.pulls.pulls;
    const sent = { type: 'pulls', pulls: [{ ...pull, checks: 'waiting', review: 'delegated' }] };
    const understood = { pulls: [{ ...pull, checks: null, review: null }] };
    expect(decodeGossip(encodeCbor(sent), now)).toMatchObject({ value: understood });
  });
});

describe('a newer phase', () => {
  const stateIn = (changed: object) => {
    const message = read(stateWith({ phase: { name: 'archived', ...later }, ...changed }));
    if (message.type !== 'accept' || message.value === null) throw new Error('not a state');
    return message.value;
  };

  it('is an end if the task has an end time, and its tombstone still says which', () => {
    const state = stateIn({ endedAt: 7 });
    expect([isTerminal(state), isInUnknownPhase(state), stampOf(state, version).ended]).toEqual([true, false, 1]);
    expect(terminalPhaseOf(state)).toMatchObject({ name: 'failed', reason: expect.stringMatching(/^newer: /) });
    const task = signTask(body, () => signature);
    const tombstone = tombstoneOf(task, state, stampOf(state, version));
    expect(decodeCbor(encodeCbor(tombstone))).toMatchObject({ end: { name: 'archived', ...later } });
  });

  it('is work of a newer program otherwise', () => {
    const state = stateIn({});
    expect([isTerminal(state), isInUnknownPhase(state), terminalPhaseOf(state)]).toEqual([false, true, null]);
  });
});

it('a newer outcome ends the task, so that no other agent does the work again', () => {
  const message = read(outcome);
  if (message.type !== 'outcome') throw new Error('not an outcome');
  const ended = endAttempt(assign(initialState, other, wallMs(1)), message.outcome, wallMs(2));
  expect(ended.phase).toMatchObject({ name: 'failed', reason: expect.stringMatching(/^newer: /) });
  expect(decodeCbor(encodeCbor(ended))).toMatchObject({ attempts: [{ outcome: { type: 'postponed', ...later } }] });
});
