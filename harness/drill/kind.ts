import { z } from 'zod'
import type { RunKind } from '../report/run-kind.ts'
import { coversSize } from '../verdict/record/amounts.ts'
import { judgeDrill } from './judge/judge.ts'
import { Plan } from './record/plan.ts'
import { listGrowthSections } from './report/growth-figure.ts'
import { listDrillArguments, listDrillSections } from './report/sections.ts'

/** A scenario that runs in a sandbox. */
export const DRILL: RunKind<Plan> = {
  name: 'drill',
  schema: Plan.extend({ kind: z.literal('drill') }),
  judge: judgeDrill,
  listArguments: listDrillArguments,
  listSections: listDrillSections,
  listRunSections: listGrowthSections,
  coversData: (later, earlier) => coversSize(later.cluster, earlier.cluster),
  limitations: {
    title: 'Drills',
    items: [
      'Each drill ran on one host. Vault, its load balancer and its snapshots were real. AWS was LocalStack, which checks no permissions and does not encrypt backups. Both regions ran on the same host, and vault-drill copied the backups between them.',
      'ssh, systemctl, Terraform and aws ec2 were stubs that take no time, and a new host took seconds. Measured times are shorter than in production, unless the project states its provisioning time.',
      'Production may have another configuration, slower networks, or no usable backup. Only a drill in production shows that.',
    ],
  },
}
