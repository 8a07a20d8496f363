/**
 * What the relay's client, a bash script, and its server say to each other. Each connection begins with a header: the
 * launch's secret, the number of further fields, and those fields. A NUL ends each of them.
 *
 * 1. The client sends `start`, its pid, its folder, the number of words of the command line, those words, its variables,
 *    and the files of its three standard streams.
 * 2. The server answers with a line that lists the streams whose files it cannot open, such as `0 1 2`.
 * 3. For each of those, the client connects again, sends `stream`, its pid and the stream's number, and copies the data.
 * 4. The server runs the program, and sends its exit code as a line. If the client ends first, so does the program.
 */

/** Each attempt has a network of its own. The port is above those that the kernel hands out. */
export const relayAddress = { host: '127.78.0.1', port: 61_078 } as const;

/** A variable with this prefix means nothing beside the login. The started program gets it without the prefix. */
export const relayedPrefix = 'ISSUE_MESH_RELAYED_';

/** Each started program gets a copy of its PATH under this name, because a CLI's command line may set the CLI's own. */
export const agentPathVariable = 'ISSUE_MESH_PATH';
