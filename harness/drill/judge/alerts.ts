import { describeWeaknesses } from '../../cluster/vault/weaknesses.ts'
import { count } from '../../lib/count.ts'
import {
  duration,
  type Judgement,
  NO_FAULT,
  notTested,
  unended,
} from '../../verdict/judge/judgement.ts'
import { measureDisturbed, weighMiss } from '../../verdict/judge/noise.ts'
import { ofType } from '../../verdict/record/find-events.ts'
import type { ObjectiveOf } from '../../verdict/record/objectives.ts'
import type { Facts } from './facts.ts'

/** Judges whether the named alert fired within the limit after the first fault of its step. */
export function judgeAlert({ alert, withinMs }: ObjectiveOf<'alert'>, facts: Facts): Judgement {
  const { alerts, faults, phases } = facts.timeline
  const [fault] = faults
  if (fault === undefined) return NO_FAULT
  const own = alerts.filter(({ name }) => name === alert).filter(({ at }) => at < facts.scope.to)
  const allFaults = ofType(facts.events, 'fault')
  const early = own.find(({ at }) => allFaults.every(({ issued }) => at < issued))
  if (early !== undefined) {
    const because = `the alert ${alert} ${early.status === 'pending' ? 'was already pending' : 'had already fired'} before the first fault`
    const explanation = explainEarlyAlert(alert, facts.plan)
    return { ...missFalseAlert(early.at, facts), measured: 'too early', because, explanation }
  }
  if (own.findLast(({ at }) => at < fault.issued)?.status === 'firing') {
    const because = `the alert ${alert} still fired from an earlier incident`
    return notTested({ because, explanation: ['wait until it is resolved'] })
  }
  const first = own.find(({ at, status }) => status === 'firing' && at >= fault.issued)
  const afterMs =
    (first?.at ?? Math.min(facts.scope.to, phases.at(-1)?.to ?? fault.issued)) - fault.issued
  const about = first === undefined ? unended(afterMs) : duration(afterMs)
  if (first !== undefined && afterMs <= withinMs) return { result: 'met', ...about }
  const why = first
    ? { because: `${alert} was delivered ${about.measured} after the fault` }
    : { because: `${alert} was not delivered`, explanation: explainSilence(facts.plan) }
  if (afterMs <= withinMs) {
    return { result: 'inconclusive', reason: 'short-watch', ...about, ...why }
  }
  const missed: Judgement = { result: 'missed', reason: 'late-alert', ...about, ...why }
  const time = { from: fault.issued, to: fault.issued + afterMs }
  return weighMiss(missed, facts.host, time, afterMs - withinMs)
}

/** A disturbance can make requests slow or fail, so a later alert may be true. It is tested again. */
function missFalseAlert(at: number, { host }: Facts) {
  const wasHostBusy = measureDisturbed(host, { from: 0, to: at }) > 0
  return { result: 'missed', reason: 'false-alert', ...(wasHostBusy && { wasHostBusy }) } as const
}

/** Explains the most common false alert. It was seen on Vault 2.0.1. */
function explainEarlyAlert(alert: string, { product, cluster }: Facts['plan']): readonly string[] {
  const rule = new RegExp(`alert: ${RegExp.escape(alert)}\\s+expr: \\W*vault_core_unsealed *== *0`)
  if (product !== 'vault' || !rule.test(cluster.alerts?.rules ?? '')) return []
  return [
    'a server starts sealed, and keeps reporting vault_core_unsealed{cluster=""} 0 until prometheus_retention_time has passed. Use this expression in the rule instead: up{job="vault"} unless on (instance) vault_core_unsealed == 1',
  ]
}

/** Names the user's settings that can keep an alert from firing. */
function explainSilence({ cluster }: Facts['plan']): readonly string[] {
  const { alerts } = cluster
  const labels = Object.entries({ job: 'vault', ...alerts?.labels }).map((each) => each.join('='))
  const ofLabels = alerts
    ? [`the servers have the labels ${labels.join(', ')} (alerts.labels)`]
    : []
  return [...describeWeaknesses('monitoring:sealed', cluster), ...ofLabels]
}

export function judgeNoAlert(_: ObjectiveOf<'no-alert'>, facts: Facts): Judgement {
  const { plan, timeline } = facts
  if (plan.cluster.monitoring === undefined) {
    const because = 'the scenario runs without monitoring, so no alert can be delivered'
    return { result: 'inconclusive', reason: 'no-objective', measured: '–', because }
  }
  const firing = timeline.alerts.filter(({ status }) => status !== 'resolved')
  const [first] = firing
  if (first === undefined) return { result: 'met', measured: 'no alert', unit: 'count', value: 0 }
  const because = `the alert ${first.name} ${first.status === 'pending' ? 'became pending' : 'fired'} although nothing was wrong`
  const measured = count(firing.length, 'alert')
  const about = { measured, unit: 'count', value: firing.length } as const
  return { ...missFalseAlert(first.at, facts), ...about, because }
}
