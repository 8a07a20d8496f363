/** The routes of `peer status` and `peer submit`. A client can send these requests without loading any schema. */
export const frequentRoutes = {
  status: { method: 'GET', path: '/api/cluster/status' },
  peers: { method: 'GET', path: '/api/peers' },
  tasks: { method: 'GET', path: '/api/tasks' },
  task: { method: 'GET', path: '/api/tasks/{id}' },
  watches: { method: 'GET', path: '/api/watches' },
  node: { method: 'GET', path: '/api/node/info' },
  submit: { method: 'POST', path: '/api/tasks' },
} as const;
