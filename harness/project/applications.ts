import { dirname } from 'node:path'
import { WrongInput } from '../lib/wrong-input.ts'
import type { Application } from '../verdict/record/applications.ts'
import type { ProjectFile } from './schema.ts'
import type { KeyPath, YamlKeys } from './yaml-file.ts'

type Listed = Pick<ProjectFile, 'applications'> & YamlKeys & { readonly file?: string }

/**
 * Matches a localhost URL with `$PORT`. Instances run concurrently, so a fixed port would clash.
 */
const LOCAL_URL = /^http:\/\/(localhost|127\.0\.0\.1|\[::1\]):(\$PORT|\$\{PORT\})(\/\S*)?$/

/**
 * Lists the applications of a project, each with its `scenarios` filter.
 * @throws {WrongInput} for an entry that is neither a Compose file nor a command with a URL
 */
export const listProjectApplications = ({ applications, file = '.', citeKey }: Listed) =>
  Object.entries(applications).map(([name, entry]) => {
    const { compose, services, command, url, scenarios, ...scripts } = entry
    const refuse = (why: string, ...keys: KeyPath): never => {
      throw new WrongInput(`${citeKey(['applications', name, ...keys])}: ${why}`)
    }
    const inCompose = (path: string): Application =>
      (command ?? url) === undefined
        ? { name, ...scripts, compose: path, services }
        : refuse('"compose" has its own command and health check; remove "command" and "url"')
    const onHost = (): Application => {
      if (command === undefined) return refuse('expected "compose", or "command" and "url"')
      if (services !== undefined) return refuse('this key needs "compose"', 'services')
      if (url !== undefined && LOCAL_URL.test(url))
        return { name, ...scripts, command, url, folder: dirname(file) }
      return refuse(
        'expected a URL such as http://localhost:$PORT/ready. Several instances run at once, so each listens on the port in its variable PORT',
        'url',
      )
    }
    return { application: compose === undefined ? onHost() : inCompose(compose), scenarios }
  })
