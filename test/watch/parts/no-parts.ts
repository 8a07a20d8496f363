import type { PartsMesh } from '../../../src/watch/parts/mesh.ts';

const unused = (): never => {
  throw new Error('this mesh has no parts');
};

export const noParts: PartsMesh = {
  listParents: () => [],
  listOrders: () => [],
  listWork: () => new Map(),
  start: unused,
  cancel: unused,
  tell: unused,
  markSeen: unused,
  warn: unused,
  nameOf: unused,
};
