/** Any other answer corrects the plan, even one that agrees with it. */
export const isApproval = (answer: string): boolean => /^approve[.!]?$/i.test(answer);
