import { type Clients, startClients } from '../../harness/drill/traffic/start-clients.ts'
import type { Endpoint } from '../../harness/lib/http.ts'
import { Secret } from '../../harness/lib/secret.ts'
import { Clock } from '../../harness/lib/time.ts'

export const LOCAL_RATES = { write: 20, read: 20, fresh: 20, register: 0, health: 0, burst: 20 }

/** Starts the process of a drill's clients against one server. Stop it after the test. */
export const startLocalClients = (
  folder: string,
  { host, port }: Endpoint,
  clock = new Clock(),
): Promise<Clients> =>
  startClients({
    folder,
    origin: clock.origin,
    token: new Secret('test'),
    path: 'secret/data/',
    seed: 'a',
    rates: LOCAL_RATES,
    balancer: { host, port },
    nodes: {},
    steadyMs: 50,
  })
