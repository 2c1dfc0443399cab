/** The other built-in restore procedures also protect the leases of an outdated snapshot. */

import { regionLost, secretsDeleted } from 'vault-drill'
import { restored } from '../../scenarios/old-backup.scenario.ts'
import {
  applications,
  databaseLogins,
  revokedToken,
} from '../../scenarios/support/changes-after-backup.ts'

export default {
  'in-place': restored(
    'An outdated snapshot is restored into a running cluster',
    'restore-in-place',
    secretsDeleted('secret/drill'),
    [databaseLogins, applications, revokedToken],
  ),

  'region-lost': restored(
    'A second region takes over with an outdated snapshot, followed by a failback',
    'region-failover',
    regionLost(),
    [databaseLogins, revokedToken],
    { cluster: { secondRegion: true } },
  ),
}
