import { z } from 'zod'

const Rate = z.number().nonnegative()

/** Requests per second of the clients that watch a run; see `Lane`. */
export const ClientsPlan = z.strictObject({
  write: Rate,
  read: Rate,
  fresh: Rate,
  register: Rate,
  /** Health probes per second and node. */
  health: Rate,
  /** Reads per second and standby. If unset, clients read only through the load balancer. */
  standby: Rate.optional(),
  /** The peak write rate, from 1 s before to 0.5 s after a fault that can lose writes. */
  burst: Rate,
})
export type ClientsPlan = z.infer<typeof ClientsPlan>

export const USUAL_CLIENTS: ClientsPlan = {
  write: 10,
  read: 10,
  fresh: 5,
  register: 8,
  health: 10,
  burst: 60, // so that a server that acknowledges 20 ms too early has some to lose
}

export const WITH_STANDBY_CLIENTS: ClientsPlan = { ...USUAL_CLIENTS, standby: 5 }

/** The rates in a load test without faults: enough to detect data loss without affecting latency. */
export const FEW_CLIENTS: ClientsPlan = {
  write: 4,
  read: 4,
  fresh: 1,
  register: 4,
  health: 2,
  burst: 4,
}
