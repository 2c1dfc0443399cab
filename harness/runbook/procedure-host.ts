import { isDeepStrictEqual } from 'node:util'
import { HostUnreachable, loginAsRoot, type Shell, STEP_LIMIT_MS } from '../cluster/shell.ts'
import type { OperatorHost } from '../cluster/target.ts'
import { HOME } from '../lib/files.ts'
import type { Secret } from '../lib/secret.ts'
import type { Seal } from '../spec/cluster-options.ts'
import type { Product } from '../spec/product.ts'
import type { SiteNames } from '../spec/site-names.ts'
import { type CopiedFile, copyFiles, locateCopy, planCopy } from './copy.ts'
import type { Procedure } from './procedure.ts'
import type { Stubs } from './stubs/stubs.ts'
import { openProcess, Terminal } from './terminal.ts'
import { hideOnCallToken } from './user-shell.ts'

/** Where an operator runs procedures. */
export type ProcedureHost = ReturnType<typeof createContainerHost>

type Setting = {
  /** These secrets are masked in the output of steps. */
  readonly secrets: Secret[]
  readonly operator?: OperatorHost
  readonly names?: SiteNames
  readonly seal?: Seal | undefined
  readonly product?: Product
  readonly stubs?: Stubs
  /** The files that the operator's host has already. */
  readonly present?: readonly CopiedFile[]
  readonly findLeader?: () => Promise<string>
  readonly awaitElection?: (withinMs: number) => Promise<void>
  /** Provisions an empty host for each lost one, and returns whether any was lost. */
  readonly replaceLostHosts?: (server?: 'stopped') => Promise<boolean>
}

type ShellPlace = {
  /** The node on which the shell runs, or an empty string for the operator's host. */
  readonly node: string
  readonly folders: Procedure['folders']
  /** Defaults to the login user. */
  readonly user: string | undefined
}

const FIND_DOWN = `for node in $VAULT_NODES; do
  CURL_CA_BUNDLE=$VAULT_CA_FILE command curl -sf -m 3 "$VAULT_NODE_SCHEME://$node:$VAULT_NODE_PORT/v1/sys/health?standbyok=true" > /dev/null || echo $node
done`

/** Returns a host whose shells are in containers. Nodes can be reached only through `stubs`. */
export function createContainerHost(open: () => Promise<Shell>, setting: Setting) {
  const { names, stubs, present = [] } = setting
  // A file is copied again only if its source differs, so that the edits of earlier steps remain.
  const copied = new Map(present.map((file) => [locateCopy(file), file]))
  return {
    ...setting,
    /** Is called before each procedure. The result is disposed of when the procedure ends. */
    beginProcedure: async ({ isFreeForm }: Procedure) =>
      isFreeForm ? hideOnCallToken(await open()) : undefined,
    /** @throws {HostUnreachable} */
    async openTerminal({ node, folders, user }: ShellPlace) {
      const login = node === '' ? loginAsRoot(await open()) : await stubs?.logIn(node, user)
      if (login === undefined) throw new HostUnreachable(`there is no node ${node} here`)
      const home = node === '' ? '' : `${await login.shell.bootId()} ${login.enter.at(-1)}`
      const changed = planCopy(folders.root).filter(
        (file) => !isDeepStrictEqual(file, copied.get(home + locateCopy(file))),
      )
      await copyFiles(changed, (batch) => login.put(batch))
      for (const file of changed) copied.set(home + locateCopy(file), file)
      return Terminal.open((command) => openProcess(login.shell, [...login.enter, ...command]))
    },
    /** Tells the host that its files were removed, so that it copies the user's files again. */
    forgetFiles(paths: readonly string[]) {
      for (const path of paths) copied.delete(path)
    },
    /** Whether the operator's host has this file, by its path below `~/runbook`. */
    hasFile: async (path: string) => (await open()).has(`${HOME}/runbook/${path}`),
    /** Returns the nodes that do not serve. `terminal` is on the operator's host. */
    async findDown(terminal: Terminal) {
      const { output } = await terminal.run(FIND_DOWN, { tolerate: () => false }, STEP_LIMIT_MS)
      return output.split(/\s+/).filter((node) => node !== '')
    },
    /** Returns the first node that the fault has not destroyed. */
    async findSurvivor() {
      for (const node of names?.hosts ?? []) {
        try {
          if (await stubs?.logIn(node)) return node
        } catch (error) {
          if (!(error instanceof HostUnreachable)) throw error
        }
      }
      return undefined
    },
  }
}
