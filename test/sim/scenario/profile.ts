import type { MaintainerTraits } from '../forge/maintainers.ts';
import type { WireTraits } from '../forge/wire.ts';
import type { AgentTraits } from '../forge/workers.ts';
import type { Conditions } from '../network/network.ts';
import type { Profile } from '../result.ts';

export const FaultKinds = ['kill', 'mid-step kill', 'pause', 'sleep', 'cut', 'one-way cut', 'slow', 'goodbye'] as const;
export type FaultKind = (typeof FaultKinds)[number];

export interface FaultTraits {
  /** The average time between two faults of one peer. */
  readonly everyMs: number;
  readonly weights: Readonly<Record<FaultKind, number>>;
  readonly lastingMs: readonly [low: number, high: number];
  /** Laptops sleep for longer. */
  readonly sleepMs: readonly [low: number, high: number];
  /** The share of critical moments that meet a fault. */
  readonly ambushes: number;
  /** The same for moments after a promise, around a grant, and after a seal. */
  readonly promiseAmbushes: number;
  readonly grantAmbushes: number;
  readonly sealAmbushes: number;
  /** The share of sleeps that the driver does not notice, so that the core must detect them by its wall clock. */
  readonly unnoticed: number;
  /** The share of runs in which one PC loses its disk permanently. */
  readonly lostDisks: number;
  /** The share of crashes that also destroy the checkpoints on the disk. */
  readonly lostCheckpoints: number;
}

/** What people do with the mesh, as shares of their submissions. */
export interface PeopleTraits {
  /** The same key submitted on two peers at once. */
  readonly twins: number;
  readonly again: number;
  /** The share of failed tasks. */
  readonly retries: number;
  /** The share of agents' questions. */
  readonly answers: number;
  /** The share of answered questions that a second person reacts to as well. */
  readonly secondAnswers: number;
  /** The share of attempts during which somebody says something. */
  readonly notes: number;
  readonly cancels: number;
  readonly adopts: number;
  /** Tasks with a budget. */
  readonly budgets: number;
  /** The share of runs that end with a month in which nobody is there. */
  readonly holidays: number;
  /** The share of the runs at whose end a person dismisses a failed task on a PC that reaches nobody. */
  readonly dismissals: number;
  /** The share of runs in which repositories are watched. */
  readonly watches: number;
  /** Of the others, the share of runs in which people submit more than may be open at once. */
  readonly crowds: number;
  /** The share of tasks that are rechecks. */
  readonly rechecks?: number;
}

/**
 * The shares of peers and tasks with a budget, and its size in USD. A day is about as long as a run, so that some days
 * end during one.
 */
export interface MoneyTraits {
  readonly dayMs: number;
  readonly peers: number;
  readonly meshes: number;
  readonly peerUsd: readonly [low: number, high: number];
  readonly meshUsd: readonly [low: number, high: number];
}

export interface Traits {
  readonly conditions: Conditions;
  /** The speed of the clocks. The fastest and the slowest differ by the 10 % that the timing allows. */
  readonly rates: readonly [low: number, high: number];
  readonly wallOffsetMs: number;
  readonly agents: AgentTraits;
  readonly wire: WireTraits;
  readonly maintainers: MaintainerTraits;
  readonly people: PeopleTraits;
  readonly money: MoneyTraits;
  readonly faults: FaultTraits | null;
}

const wealthy: MoneyTraits = { dayMs: 24 * 3_600_000, peers: 0, meshes: 0, peerUsd: [1, 1], meshUsd: [1, 1] };

const calm: Traits = {
  conditions: { latencyMs: [0.2, 2], loss: 0, copies: 0, disorder: 0, gossipLoss: 0, lastWords: 0 },
  rates: [0.9999, 1.0001],
  wallOffsetMs: 500,
  agents: {
    workMs: [15_000, 240_000],
    failures: 0,
    refusals: 0,
    quotas: 0,
    questions: 0,
    checkpoints: 0.5,
    usdPerMinute: [0.05, 0.5],
  },
  wire: { slowPushes: 0, losses: 0 },
  maintainers: {
    merges: 0.5,
    closes: 0,
    removals: 0.5,
    ownCommits: 0,
    redChecks: 0,
    comments: 0,
    oldPulls: 0,
    rules: 0,
  },
  people: {
    twins: 0,
    again: 0,
    retries: 0,
    answers: 0,
    secondAnswers: 0,
    notes: 0,
    cancels: 0,
    adopts: 0,
    budgets: 0,
    holidays: 0,
    dismissals: 0,
    watches: 0,
    crowds: 0,
  },
  money: wealthy,
  faults: null,
};

/** PCs in different places, or very busy ones. */
const distant: Traits = {
  ...calm,
  conditions: { ...calm.conditions, latencyMs: [10, 300] },
};

const rough: Traits = {
  conditions: { latencyMs: [0.2, 20], loss: 0.002, copies: 0.002, disorder: 0.01, gossipLoss: 0.02, lastWords: 0.8 },
  rates: [0.95, 1.045],
  wallOffsetMs: 5_000,
  agents: {
    workMs: [10_000, 120_000],
    failures: 0.03,
    refusals: 0,
    quotas: 0.01,
    questions: 0.03,
    checkpoints: 0.5,
    usdPerMinute: [0.05, 0.5],
  },
  wire: { slowPushes: 0.02, losses: 0.01 },
  maintainers: {
    merges: 0.6,
    closes: 0.1,
    removals: 0.5,
    ownCommits: 0,
    redChecks: 0.1,
    comments: 0.1,
    oldPulls: 0.02,
    rules: 0.01,
  },
  people: {
    twins: 0.05,
    again: 0.05,
    retries: 0.5,
    answers: 0.8,
    secondAnswers: 0.1,
    notes: 0.2,
    cancels: 0.05,
    adopts: 0,
    budgets: 0,
    holidays: 0,
    dismissals: 0,
    watches: 0.3,
    crowds: 0.1,
  },
  money: wealthy,
  faults: {
    everyMs: 240_000,
    weights: { kill: 2, 'mid-step kill': 2, pause: 1, sleep: 0, cut: 2, 'one-way cut': 0, slow: 1, goodbye: 0 },
    lastingMs: [500, 60_000],
    sleepMs: [500, 60_000],
    ambushes: 0.002,
    promiseAmbushes: 0.005,
    grantAmbushes: 0.01,
    sealAmbushes: 0.01,
    unnoticed: 0,
    lostDisks: 0,
    lostCheckpoints: 0,
  },
};

const hostile: Traits = {
  conditions: { latencyMs: [0.2, 40], loss: 0.02, copies: 0.02, disorder: 0.05, gossipLoss: 0.1, lastWords: 0.8 },
  rates: [0.95, 1.045],
  wallOffsetMs: 60_000,
  agents: {
    workMs: [3_000, 60_000],
    failures: 0.08,
    refusals: 0.02,
    quotas: 0.05,
    questions: 0.05,
    checkpoints: 0.5,
    usdPerMinute: [0.1, 3],
  },
  wire: { slowPushes: 0.1, losses: 0.05 },
  maintainers: {
    merges: 0.6,
    closes: 0.2,
    removals: 0.6,
    ownCommits: 0.04,
    redChecks: 0.4,
    comments: 0.4,
    oldPulls: 0.1,
    rules: 0.05,
  },
  people: {
    twins: 0.25,
    again: 0.1,
    retries: 0.7,
    answers: 0.85,
    secondAnswers: 0.6,
    notes: 0.6,
    cancels: 0.15,
    adopts: 0.1,
    budgets: 0.3,
    holidays: 0.25,
    dismissals: 0.25,
    watches: 0.3,
    crowds: 0.1,
  },
  money: { dayMs: 11 * 60_000, peers: 0.4, meshes: 0.2, peerUsd: [0.3, 5], meshUsd: [2, 30] },
  faults: {
    everyMs: 50_000,
    weights: { kill: 2, 'mid-step kill': 3, pause: 2, sleep: 3, cut: 4, 'one-way cut': 1, slow: 2, goodbye: 1 },
    lastingMs: [200, 120_000],
    sleepMs: [500, 600_000],
    ambushes: 0.02,
    promiseAmbushes: 0.06,
    grantAmbushes: 0.2,
    sealAmbushes: 0.3,
    unnoticed: 0.3,
    lostDisks: 0.25,
    lostCheckpoints: 0.2,
  },
};

const rechecks: Traits = { ...hostile, people: { ...hostile.people, rechecks: 0.4 } };

export const traitsOf: Readonly<Record<Exclude<Profile, 'members' | 'commuter' | 'nights' | 'vendor'>, Traits>> = {
  calm,
  distant,
  rough,
  hostile,
  rechecks,
};
