import type { ClaudeEvent } from '../output/events.ts';

export type PermissionRequest = Extract<ClaudeEvent, { type: 'control_request' }>;

/**
 * Returns the line that answers the CLI's question whether a tool may run. The CLI asks before it writes files such as
 * `.npmrc`, and never about what a deny rule covers.
 */
export function answerPermissionRequest(
  { request_id, request: { tool_name, input } }: PermissionRequest,
  approvedTools: readonly string[],
): string {
  const response = approvedTools.includes(tool_name)
    ? { behavior: 'allow', updatedInput: input }
    : { behavior: 'deny', message: `This use of ${tool_name} needs an approval, and nobody is there to give it.` };
  return `${JSON.stringify({ type: 'control_response', response: { subtype: 'success', request_id, response } })}\n`;
}
