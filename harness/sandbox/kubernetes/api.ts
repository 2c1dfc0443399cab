import { type Endpoint, HttpClient, type HttpResponse } from '../../lib/http.ts'

/** The API server's endpoint, and a bearer token for it. */
export type KubernetesAccess = { readonly endpoint: Endpoint; readonly token: string }

type Method = 'GET' | 'POST' | 'PUT' | 'PATCH' | 'DELETE'

/** A client of the Kubernetes API. A call costs less than 1% of a `kubectl` process. */
export class KubernetesApi {
  readonly #access: () => Promise<KubernetesAccess>
  #connection: Promise<{ readonly http: HttpClient; readonly token: string }> | undefined

  /** @param access called again after a failure, as a rebuilt cluster has a new CA and token */
  constructor(access: () => Promise<KubernetesAccess>) {
    this.#access = access
  }

  /**
   * @param path such as `/api/v1/nodes/worker-1`
   * @returns `undefined` when there is no such object
   */
  get<T>(path: string): Promise<T | undefined> {
    return this.call('GET', path)
  }

  /** Lists a collection, such as `/api/v1/nodes`. Returns `[]` if its namespace does not exist. */
  async list<T>(path: string): Promise<readonly T[]> {
    return (await this.get<{ readonly items: readonly T[] }>(path))?.items ?? []
  }

  /**
   * @param body sent as JSON; with `PATCH` it is a merge patch
   * @returns `undefined` when there is no such object
   * @throws {Error} for any other status than 2xx
   */
  async call<T>(method: Method, path: string, body?: unknown): Promise<T | undefined> {
    const text = await this.text(path, method, body)
    return text === undefined ? undefined : JSON.parse(text)
  }

  /** Like {@link call}, but returns the response as text, for example a log. */
  async text(path: string, method: Method = 'GET', body?: unknown): Promise<string | undefined> {
    const response = await this.#send(method, path, body)
    if (response.status === 404) return undefined
    if (response.status < 300) return String(response.body)
    const [, why = ''] = /"message":"(.*?)","/.exec(String(response.body)) ?? []
    throw new Error(`Kubernetes returned ${response.status} for ${method} ${path}: ${why}`)
  }

  /** Closes the connections. The next call reloads the endpoint and the token. */
  disconnect(): void {
    this.#connection?.then(({ http }) => http.close()).catch(() => {})
    this.#connection = undefined
  }

  async #send(method: Method, path: string, body: unknown): Promise<HttpResponse> {
    this.#connection ??= this.#access().then(({ endpoint, token }) => {
      return { http: new HttpClient(endpoint), token }
    })
    try {
      const { http, token } = await this.#connection
      const headers = {
        authorization: `Bearer ${token}`,
        'content-type': `application/${method === 'PATCH' ? 'merge-patch+json' : 'json'}`,
      }
      const json = body === undefined ? undefined : JSON.stringify(body)
      const response = await http.send({ method, path, headers, body: json, withinMs: 10_000 })
      if (response.status === 401) this.#connection = undefined
      return response
    } catch (error) {
      this.#connection = undefined
      throw error
    }
  }
}
