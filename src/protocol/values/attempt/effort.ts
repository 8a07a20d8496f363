/** The levels of reasoning effort that Claude Code, Codex and Anthropic's API have in common. */
export const Efforts = ['low', 'medium', 'high', 'xhigh', 'max'] as const;
export type Effort = (typeof Efforts)[number];
