import { claudeAliasPattern, isClaudeModel } from '../../protocol/values/attempt/model-family.ts';

/**
 * The tool names of Claude Code, including those of earlier versions. Specialist files use these names for every agent.
 * An unknown name is probably a typo, which would silently deny the agent a tool.
 */
const knownTools: readonly string[] = [
  'Bash',
  'BashOutput',
  'KillBash',
  'KillShell',
  'PowerShell',
  'Monitor',
  'LSP',
  'Read',
  'Edit',
  'MultiEdit',
  'Write',
  'NotebookRead',
  'NotebookEdit',
  'Glob',
  'Grep',
  'LS',
  'WebFetch',
  'WebSearch',
  'ToolSearch',
  'Skill',
  'SlashCommand',
  'Workflow',
  'Artifact',
  'Agent',
  'Task',
  'TaskCreate',
  'TaskGet',
  'TaskList',
  'TaskOutput',
  'TaskStop',
  'TaskUpdate',
  'SendMessage',
  'TeamCreate',
  'TeamDelete',
  'ListAgents',
  'EndConversation',
  'WaitForMcpServers',
  'TodoRead',
  'TodoWrite',
  'EnterPlanMode',
  'ExitPlanMode',
  'EnterWorktree',
  'ExitWorktree',
  'AskUserQuestion',
  'CronCreate',
  'CronDelete',
  'CronList',
  'ScheduleWakeup',
  'RemoteTrigger',
  'PushNotification',
  'ListMcpResourcesTool',
  'ReadMcpResourceTool',
  'ReadMcpResourceDirTool',
  'ReportFindings',
];
const toolsByLowerCaseName: ReadonlyMap<string, string> = new Map(knownTools.map((name) => [name.toLowerCase(), name]));

/**
 * Normalizes the tool name in a rule to Claude Code's spelling: `bash(git log:*)` becomes `Bash(git log:*)`. Returns
 * null for an unknown tool.
 */
export function normalizeToolRule(rule: string): string | null {
  const [, name = '', argumentPattern = ''] = /^([^(]*)(.*)$/s.exec(rule) ?? [];
  if (name.startsWith('mcp__')) return rule;
  const canonicalName = toolsByLowerCaseName.get(name.trim().toLowerCase());
  return canonicalName === undefined ? null : `${canonicalName}${argumentPattern}`;
}

const isInherit = (model: string): boolean => /^inherit(?:\[1m\])?$/i.test(model);

export const normalizeModelName = (model: string): string =>
  claudeAliasPattern.test(model) || isInherit(model) ? model.toLowerCase() : model;

/** Returns a warning if the model is not one of Claude's, otherwise null. */
export function unknownModelWarning(model: string): string | null {
  if (isInherit(model) || isClaudeModel(model)) return null;
  return `unknown model ${model}: expected sonnet, opus, haiku, inherit, or an id such as claude-sonnet-5-5`;
}
