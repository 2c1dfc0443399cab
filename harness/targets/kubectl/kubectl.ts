import { HostUnreachable } from '../../cluster/shell.ts'
import { CommandFailed, runProgram } from '../../lib/command.ts'
import { seconds } from '../../lib/time.ts'
import type { ClusterEntry } from '../../project/clusters.ts'

export type Pod = {
  readonly metadata: {
    readonly uid: string
    readonly ownerReferences?: readonly { readonly kind: string; readonly name: string }[]
    readonly labels?: Readonly<Record<string, string>>
  }
  readonly spec: {
    readonly volumes?: readonly { readonly name: string; readonly persistentVolumeClaim?: object }[]
    readonly containers: readonly {
      readonly ports?: readonly { readonly containerPort: number }[]
    }[]
  }
  readonly status: {
    readonly podIP?: string
    readonly containerStatuses?: readonly {
      readonly state: { readonly running?: { readonly startedAt: string } }
    }[]
  }
}

/** One namespace of the user, through their own `kubectl`. Each method throws {@link HostUnreachable}. */
export class Kubectl {
  readonly #entry: NonNullable<ClusterEntry['kubectl']>

  constructor(entry: NonNullable<ClusterEntry['kubectl']>) {
    this.#entry = entry
  }

  /** The API path of the namespace, or of something in it such as `/pods/vault-0`. */
  pathOf = (path = ''): string => `/api/v1/namespaces/${this.#entry.namespace}${path}`

  async run(args: readonly string[], input = ''): Promise<string> {
    const { context, namespace } = this.#entry
    const words = [`--context=${context}`, `--namespace=${namespace}`, ...args]
    return runProgram('kubectl', words, { input, withinMs: seconds(30) }).catch((cause) => {
      if (!(cause instanceof CommandFailed)) throw cause
      throw new HostUnreachable(`kubectl ${args[0]}: ${cause.reason}`, { cause })
    })
  }

  async get<T>(path?: string): Promise<T> {
    return JSON.parse(await this.run(['get', '--raw', this.pathOf(path)]))
  }

  /** `undefined` while there is none. */
  async pod(name: string): Promise<Pod | undefined> {
    const json = await this.run(['get', `pod/${name}`, '--ignore-not-found', '--output=json'])
    return json.trim() === '' ? undefined : JSON.parse(json)
  }
}
