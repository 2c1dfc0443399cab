/** What each page for an incident does on a healthy cluster. */

import { type RunbookSite, renderRunbook } from '../../../harness/runbook/built-in.ts'

/**
 * The pages that are meant to change a healthy cluster, each with the title of its manual decision.
 * The steps before that decision must do no harm.
 */
export const MEANT_TO_CHANGE: Readonly<Record<string, string>> = {
  'after-restore': 'Confirm that this cluster was restored',
  'lift-rate-limit': 'Decide to lift the quota',
  'repair-logins': 'Confirm that pods cannot log in',
  'replace-node': 'Confirm that these nodes',
  'restore-in-place': 'Get approval for this backup',
}

/** The messages with which pages stop at their premise. All other pages must run to their end. */
export const PREMISES: Readonly<Record<string, string>> = {
  'audit-blocked': 'expected `dial tcp`',
  'host-lost': 'for one unhealthy pod',
  'out-of-memory': 'expected `bytes to`',
  'raise-trailing-logs': 'STOP: no node is selected',
  'recover-quorum': 'STOP: there is a leader',
  'recover-secrets': 'STOP: the audit logs have no deletion',
  'recovery-mode': 'STOP: there is a leader',
  'region-failover': 'is alive',
  'renew-seal-token': 'STOP: the unsealing server accepts each seal token',
  'repair-ownership': 'expected `changed ownership`',
  'restart-balancer': 'writes through the load balancer were acknowledged',
  'restore-cluster': 'STOP: the cluster is serving clients',
  'two-clusters': 'STOP: the nodes that serve belong to one cluster',
  'unlock-data-file': '`grep -x "$locked"` ended with exit status 1',
  'writes-fail': 'writes through the load balancer were acknowledged',
}

/**
 * Lists the pages to which an incident can lead: all pages, except those that the README names only
 * as routine work. So a new page is listed without a change here.
 */
export function listIncidentPages(site: RunbookSite): readonly string[] {
  const files = renderRunbook(site)
  const listLinks = (heading: string): readonly string[] => {
    const section = files.get('README.md')?.split(`\n## ${heading}\n`)[1]?.split('\n## ')[0]
    if (section === undefined) throw new Error(`the README has no section "${heading}"`)
    return section.match(/(?<=\]\()[\w-]+\.md/g) ?? []
  }
  const [triage, routine] = [listLinks('Triage'), listLinks('Routine work')]
  return [...files.keys()]
    .filter((file) => file.endsWith('.md') && file !== 'README.md')
    .filter((file) => triage.includes(file) || !routine.includes(file))
    .map((file) => file.replace(/\.md$/, ''))
    .sort()
}
