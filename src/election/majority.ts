export const majorityOf = (electorCount: number): number => Math.floor(electorCount / 2) + 1;
