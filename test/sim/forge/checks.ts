/** The share of a task's time that its checks take. */
export const checksShare = 0.1;
