/** Somebody who uses Gitea's API. A path is below `/api/v1`. Every request throws unless it succeeds. */
export class GiteaUser {
  readonly serverUrl: string;
  readonly login: string;
  readonly token: string;

  constructor(serverUrl: string, login: string, token: string) {
    this.serverUrl = serverUrl;
    this.login = login;
    this.token = token;
  }

  get<T>(path: string): Promise<T> {
    return this.send('GET', path);
  }

  post<T>(path: string, body: object = {}): Promise<T> {
    return this.send('POST', path, body);
  }

  async send<T>(method: string, path: string, body?: object): Promise<T> {
    const isForm = body instanceof FormData;
    const response = await fetch(`${this.serverUrl}/api/v1${path}`, {
      method,
      headers: { authorization: `token ${this.token}`, ...(!isForm && { 'content-type': 'application/json' }) },
      ...(body && { body: isForm ? body : JSON.stringify(body) }),
    });
    const text = await response.text();
    if (!response.ok) throw new Error(`${method} ${path} as ${this.login}: ${response.status} ${text}`);
    return (text === '' ? null : JSON.parse(text)) as T;
  }
}
