/** What each of undici's proxy agents gets. */
export const proxyAgentOptions = {
  // HTTP/2 keeps its connection after a timeout. After a sleep or a change of the network, each repetition of a request
  // would then use the same dead connection.
  allowH2: false,
  // Plain HTTP goes through CONNECT too, so the proxy neither rewrites nor buffers it.
  proxyTunnel: true,
} as const;
