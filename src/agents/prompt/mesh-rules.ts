const tag = 'issue-mesh-rules';
const rulesPattern = new RegExp(`^<${tag}>\n.*?\n</${tag}>$`, 'gms');

/** Marks the part of a prompt that applies only while the agent works in the mesh, such as "do not push". */
export const markAsMeshRules = (rules: string): string => `<${tag}>\n${rules}\n</${tag}>`;

/** Takes the marked rules out of a message, for a person who continues the conversation on their own PC. */
export const withoutMeshRules = (text: string): string =>
  text.replaceAll(rulesPattern, '(The rules for unattended work stood here. They no longer apply.)');
