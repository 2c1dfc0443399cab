import {
  awsError,
  awsUnreachable,
  type Drill,
  latencyAdded,
  NotYet,
  noLostWrites,
  rto,
  runbook,
  scenario,
  step,
} from 'vault-drill'
import { PATH } from '../harness/cluster/shell.ts'
import { HOME } from '../harness/lib/files.ts'
import { hours, minutes } from '../harness/lib/time.ts'
import { stops } from '../scenarios/support/failed-step.ts'

const JOB = `${HOME}/runbook/jobs/backup`
/** Prints the job's output only if it fails. */
const QUIET_JOB = `log=$(${JOB} 2>&1) || echo "$log"`
const LIST = 'aws s3 ls --recursive s3://$bucket | cut -c 32-'
const COPIES = '/var/vault/backups'

/** Runs a command on the operator's host as cron does, and returns its output. */
async function run({ cluster }: Drill, command: string): Promise<string> {
  const host = await cluster.operator()
  return host.script(`PATH=${PATH}; { ${command}; } 2>&1 || true`, minutes(3))
}

const backups = (drill: Drill) => run(drill, `bash -c '. ~/runbook/start.sh; ${LIST}'`)

/** Lets a real cron run the line of the procedure once. Returns the exit status of the job. */
async function runByCron(drill: Drill): Promise<string> {
  // Every minute instead of every 20 min. Cron has neither the PATH nor the variables of the drill.
  const line = `grep -o '[*]/20 .*2>&1' ~/runbook/backup.md | sed 's,/20,,; s/$/; echo $? >> status/'`
  const variables = `env | grep -E '^VAULT_'`
  await run(drill, `cron; (${variables}; ${line}) | crontab -`)
  const readStatus = async () => {
    const status = (await run(drill, 'head -n 1 ~/status 2> /dev/null')).trim()
    if (status === '') throw new NotYet('no job has ended')
    return status
  }
  const status = await drill.until('cron has run the job', readStatus, '3min')
  await run(drill, 'crontab -r; while pgrep -x backup; do sleep 0.2; done')
  return status
}

/** `20260102-020000`, this many days ago. */
const timeOf = (days: number) =>
  new Date(Date.now() - days * hours(24))
    .toISOString()
    .replaceAll(/[-:]|\..*/g, '')
    .replace('T', '-')

/** Stores old backups and local copies on both sides of each limit, and runs the job. */
async function checkRetention(drill: Drill): Promise<void> {
  const stored = (days: number) => `vault-snapshot-${timeOf(days)}.snap`
  // Of three days in a row, one is not the first backup of its month.
  const [recent, older] = [[88, 87, 86].map(stored), [94, 93, 92].map(stored)]
  const month = (name = '') => /\d{6}/.exec(name)?.[0]
  const firsts = older.filter((name, i) => month(name) !== month(older[i - 1]))
  const [manual, expired, ofYear] = [
    `manual/vault-manual-${timeOf(900)}.snap`,
    stored(368),
    stored(330),
  ]
  const [oldCopy, newCopy] = [`${timeOf(8)}.snap`, `${timeOf(6)}.snap`]
  const names = [manual, expired, ofYear, ...older, ...recent]
  await run(
    drill,
    `mkdir -p /tmp/old/manual ${COPIES} && cd /tmp/old && touch ${names.join(' ')} &&
     aws s3 sync . s3://${drill.cluster.names.bucket} && cd ${COPIES} && touch ${oldCopy} ${newCopy}`,
  )
  await drill.check('the errors of the job', '', () => run(drill, QUIET_JOB))
  const findLeft = async () => {
    const left = `${await backups(drill)}${await run(drill, `ls ${COPIES}`)}`.split('\n')
    return [...names, oldCopy, newCopy].filter((name) => left.includes(name))
  }
  const kept = [manual, ofYear, ...firsts, ...recent, newCopy]
  await drill.check(
    { id: 'retention', title: 'old backups and copies that are kept' },
    kept,
    findLeft,
  )
}

/** The job, with a Bash function in the place of a program. */
const jobWith = (program: string, body: string) =>
  `bash -c '${program}() { ${body}; }; export -f ${program}; ${JOB}'`

/** `vault` leaves a part of the snapshot, and reports a success. */
const SNAPSHOT_IS_CUT = jobWith(
  'vault',
  `command vault "$@" && if [ "$4" = save ]; then truncate -s 2000 "$5"; fi`,
)

/** `aws` uploads a part of the file, and reports a success. */
const UPLOAD_IS_CUT = jobWith(
  'aws',
  '[[ $* != *--sse* ]] || truncate -s 2000 backup.snap; command aws "$@"',
)

export default scenario('The backup job fails in eight ways, and no bad file becomes a backup', {
  suites: ['weekly'],
  objectives: [noLostWrites(), rto({ informational: true })],
  timeout: '10min',
  steps: [
    step('the job runs and fails', breakJob, {
      uses: [
        runbook('backup'),
        awsUnreachable('operator'),
        awsError('operator', 'denied'),
        latencyAdded('operator', '500ms', { to: 'aws' }),
      ],
    }),
  ],
})

async function breakJob(drill: Drill): Promise<void> {
  /** The job has to end with this line, and may not report a success. */
  const fails = (why: string, line: string, command = JOB, id = 'failure-named') => {
    const findLine = async () => {
      const printed = await run(drill, command)
      return printed.includes(line) && !printed.includes('an alert may fire') ? line : printed
    }
    return drill.check({ id, title: `${why}: the job says` }, line, findLine)
  }

  const byCron = async () => {
    const status = await runByCron(drill)
    return { status, hasBackup: /^vault-snapshot-/m.test(await backups(drill)) }
  }
  await drill.check(
    { id: 'cron', title: 'cron runs the job' },
    { status: '0', hasBackup: true },
    byCron,
  )
  await checkRetention(drill)
  await fails(
    'two jobs at once',
    'another backup is running',
    `{ ${QUIET_JOB}; } & ${QUIET_JOB}; wait`,
  )
  const good = await backups(drill)

  await fails(
    'the snapshot is damaged',
    'backup.snap is damaged',
    SNAPSHOT_IS_CUT,
    'damaged-snapshot',
  )
  await fails('the upload is damaged', 'damaged in the upload', UPLOAD_IS_CUT, 'damaged-upload')

  const token = '/etc/vault.d/backup-token'
  await run(drill, `cp ${token} token && echo hvs.expired > ${token}`)
  await fails('the token has expired', 'permission denied')
  await run(drill, `mv token ${token}`)

  const key =
    'aws kms describe-key --key-id alias/vault-backup-key --query KeyMetadata.KeyId --output text'
  await run(drill, `aws kms disable-key --key-id $(${key})`)
  await fails("the bucket's key is disabled", 'is disabled')
  await run(drill, `aws kms enable-key --key-id $(${key})`)

  await drill.inject(awsUnreachable('operator'))
  await fails('AWS is unreachable', 'Could not connect to the endpoint')
  await drill.heal()
  await drill.inject(awsError('operator', 'denied'))
  await fails('AWS denies access', 'AccessDenied')
  await drill.heal()

  await drill.inject(awsUnreachable('operator', 'reset'))
  await drill.check('with connections to AWS reset, the job fails', true, () =>
    stops(drill.runProcedure('backup')),
  )
  await drill.heal()
  await drill.check(
    { id: 'no-bad-backup', title: 'backups that the failed jobs have left' },
    good,
    () => backups(drill),
  )

  await drill.inject(latencyAdded('operator', '500ms', { to: 'aws' }))
  await drill.check('a slow AWS only takes longer', '', () => run(drill, QUIET_JOB))
  await drill.heal()

  // With a real key: the operators who restore must be able to decrypt the snapshot.
  const restorer = 'restorer@example.com'
  await run(drill, `gpg --batch --passphrase '' --quick-gen-key ${restorer}`)
  await run(drill, `sed -i 's/^restorers=/&${restorer}/' ~/runbook/settings.sh && ${JOB}`)
  await drill.check('an encrypted backup can be decrypted', true, async () => {
    const steps = [
      '. ~/runbook/start.sh',
      `aws s3 cp s3://$bucket/$(${LIST} | grep gpg) - | gpg --batch --decrypt > backup.snap`,
      'check snapshot backup.snap',
    ]
    return /backup.snap is good/.test(await run(drill, `bash -c '${steps.join('; ')}'`))
  })
  const withoutKey = async () => {
    const decrypt =
      'GNUPGHOME=$(mktemp -d) gpg --batch --status-fd 1 -o /dev/null -d ~/runbook/work/backup/backup.snap.gpg'
    return /\b(NO_SECKEY|PLAINTEXT)\b/.exec(await run(drill, decrypt))?.[0]
  }
  await drill.check(
    { id: 'encrypted', title: 'without the key, GPG reports' },
    'NO_SECKEY',
    withoutKey,
  )
}
