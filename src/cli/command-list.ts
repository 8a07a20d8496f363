import type { Command } from 'commander';
import type { Context } from './context.ts';

export interface CommandEntry {
  /** The command's line in `peer --help`. */
  readonly summary: string;
  load(): Promise<(program: Command, context: Context) => void>;
}

/**
 * The commands under their headings in `peer --help`, in the order in which people need them. The help loads all of
 * these modules, so a command must import slow dependencies (libp2p, git, GitHub, YAML) only when it runs.
 */
export const commandGroups: Readonly<Record<string, Readonly<Record<string, CommandEntry>>>> = {
  'Turn issues into pull requests:': {
    doctor: {
      summary: 'check this PC, and say how to fix problems',
      load: async () => (await import('./commands/doctor.ts')).addDoctorCommand,
    },
    run: {
      summary: 'work on one issue now, and wait for the result',
      load: async () => (await import('./commands/run.ts')).addRunCommand,
    },
    start: {
      summary: 'start the peer, which keeps taking work on this PC',
      load: async () => (await import('./commands/start.ts')).addStartCommand,
    },
    watch: {
      summary: 'let labels and comments start work in a repository',
      load: async () => (await import('./commands/watch.ts')).addWatchCommand,
    },
    submit: {
      summary: 'add issues or a prompt to the queue',
      load: async () => (await import('./commands/submit.ts')).addSubmitCommand,
    },
    status: {
      summary: 'show all PCs and all current work',
      load: async () => (await import('./commands/status.ts')).addStatusCommand,
    },
    inbox: {
      summary: 'answer, approve, retry and merge all that waits for you',
      load: async () => (await import('./inbox/commands.ts')).addInboxCommand,
    },
    merge: {
      summary: 'review finished work, and approve its merge',
      load: async () => (await import('./inbox/commands.ts')).addMergeCommand,
    },
  },
  'Follow the work:': {
    task: {
      summary: 'show what happened to a task, and what you can do',
      load: async () => (await import('./commands/tasks.ts')).addTaskCommand,
    },
    tasks: {
      summary: 'list all tasks',
      load: async () => (await import('./commands/tasks.ts')).addTasksCommand,
    },
    logs: {
      summary: 'show what an agent printed',
      load: async () => (await import('./commands/logs.ts')).addLogsCommand,
    },
    diff: {
      summary: 'show what an agent has changed',
      load: async () => (await import('./work/commands.ts')).addDiffCommand,
    },
    open: {
      summary: "open a task's pull request in the browser",
      load: async () => (await import('./commands/tasks.ts')).addOpenCommand,
    },
    cost: {
      summary: 'show what agents have cost',
      load: async () => (await import('./cost/command.ts')).addCostCommand,
    },
  },
  'Steer the work:': {
    answer: {
      summary: "answer an agent's question, or ask for a change",
      load: async () => (await import('./commands/retry.ts')).addAnswerCommand,
    },
    retry: {
      summary: 'continue a failed task, or repeat a finished one',
      load: async () => (await import('./commands/retry.ts')).addRetryCommand,
    },
    cancel: {
      summary: 'stop a task',
      load: async () => (await import('./commands/cancel.ts')).addCancelCommand,
    },
    dismiss: {
      summary: 'give up on a task that failed or asked a question',
      load: async () => (await import('./commands/cancel.ts')).addDismissCommand,
    },
    checkout: {
      summary: "check out a task's work as a branch in this clone",
      load: async () => (await import('./work/commands.ts')).addCheckoutCommand,
    },
    unwatch: {
      summary: 'stop watching a repository',
      load: async () => (await import('./commands/watch.ts')).addUnwatchCommand,
    },
    adopt: {
      summary: 'continue a task without the PCs that store it',
      load: async () => (await import('./commands/adopt.ts')).addAdoptCommand,
    },
  },
  'Connect your PCs:': {
    invite: {
      summary: 'print a join code for another PC',
      load: async () => (await import('./commands/mesh.ts')).addInviteCommand,
    },
    join: {
      summary: 'join a mesh with that code',
      load: async () => (await import('./commands/mesh.ts')).addJoinCommand,
    },
    members: {
      summary: 'list the PCs of the mesh',
      load: async () => (await import('./members/command.ts')).addMembersCommand,
    },
    remove: {
      summary: 'remove a PC from the mesh',
      load: async () => (await import('./members/command.ts')).addRemoveCommand,
    },
    init: {
      summary: 'create a new mesh',
      load: async () => (await import('./commands/mesh.ts')).addInitCommand,
    },
  },
  'Manage this PC:': {
    config: {
      summary: 'show or change the settings',
      load: async () => (await import('./config/command.ts')).addConfigCommand,
    },
    stop: {
      summary: 'hand over running work, and stop the peer',
      load: async () => (await import('./commands/pause.ts')).addStopCommand,
    },
    restart: {
      summary: 'hand over running work, and start the peer again',
      load: async () => (await import('./commands/pause.ts')).addRestartCommand,
    },
    pause: {
      summary: 'take no new tasks',
      load: async () => (await import('./commands/pause.ts')).addPauseCommand,
    },
    resume: {
      summary: 'take tasks again',
      load: async () => (await import('./commands/pause.ts')).addResumeCommand,
    },
    service: {
      summary: 'start the peer at every boot',
      load: async () => (await import('./commands/service.ts')).addServiceCommand,
    },
    update: {
      summary: 'update issue-mesh on this PC or on all PCs',
      load: async () => (await import('./update/command.ts')).addUpdateCommand,
    },
    agents: {
      summary: 'list the specialists',
      load: async () => (await import('./commands/agents.ts')).addAgentsCommand,
    },
    skill: {
      summary: 'print a skill that lets your own agent use the mesh',
      load: async () => (await import('./work/skill.ts')).addSkillCommand,
    },
    completion: {
      summary: 'set up tab completion',
      load: async () => (await import('./completion/command.ts')).addCompletionCommand,
    },
  },
};
