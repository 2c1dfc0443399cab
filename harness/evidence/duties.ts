/** Who proves a row of the audit report, and with which command. */

import type { Proof } from '../report/run-kind.ts'
import type { Demand } from './demands.ts'
import { getPart } from './proofs.ts'
import type { Row } from './row.ts'

/** Returns the value of `run --on` for a drill, and `undefined` for a real cluster or backup. */
export const getSandbox = ({ setup, cluster }: Proof): string | undefined =>
  cluster === undefined ? getPart(setup, 'sandbox')?.toLowerCase() : undefined

/** Lists the runs that can prove a demand today, the usual one first. */
export const listApplicable = ({ proofs }: Pick<Demand, 'proofs'>): readonly Proof[] =>
  proofs.filter(({ notApplicable }) => notApplicable === undefined)

/** Adds to a row that is not measured how to measure it, if anything can. */
export function addCommand(row: Row): Row {
  const [proof] = row.demand && row.status === 'not measured' ? listApplicable(row.demand) : []
  return proof ? { ...row, sentences: [...row.sentences, describeCommand(proof)] } : row
}

function describeCommand(proof: Proof): string {
  const { name, cluster } = proof
  if (cluster !== undefined) {
    const expects = name.replace('watch', '').replace(':', ' --expect ')
    return `This drill is the work of people. Measure it with "vault-drill watch ${cluster}${expects}".`
  }
  const sandbox = getSandbox(proof)
  const command = sandbox ? `run ${name} --on ${sandbox}` : name.replace('-', ' ')
  return `Run "vault-drill ${command}", and sign the run.`
}
