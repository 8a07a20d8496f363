/** SHA-1 or SHA-256. */
export const commitIdPattern = /^(?:[0-9a-f]{40}|[0-9a-f]{64})$/;
