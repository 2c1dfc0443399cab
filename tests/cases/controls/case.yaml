about: Negative controls. Each sabotages the checkout so that a scenario must fail. Each tested
  requirement in source-documents/requirements.yaml names one. No reason depends on a close time
  limit, because a busy host would then make the run inconclusive.
files: checkout
runs:
  - name: slow-key-holders
    edits:
      - [runbook/unseal-nodes.md, about 20 min, about 45 min]
      # A run refuses an objective that arithmetic rules out, but this control tests the judge.
      - &no-arithmetic [harness/drill/plan/plan-objectives.ts, if (why === undefined), if (true)]
    command: run manual-unseal --product vault
    result: failed
    fails-with:
      - { objective: rto, reason: slow-recovery }

  - name: two-key-shares
    edits:
      - [runbook/lib/keys.sh, ".shares[:.threshold // 3][]", ".shares[:2][]"]
    command: run manual-unseal --product vault
    result: failed
    fails-with:
      - { procedure: unseal-nodes, step: 3 }

  - name: slow-restore-of-daily-backup
    edits:
      - [runbook/restore-cluster.md, "about 2 min: the incident", "about 20 min: the incident"]
      - [vault-drill.yaml, "  every: 20min", "  every: 24h"]
      - *no-arithmetic
    command: run full-restore --product vault
    result: failed
    fails-with:
      - { objective: rto, reason: slow-recovery }
      - { objective: rpo, reason: old-loss }

  # Without a lockout, the procedure reaches its postcondition, and the applications decide.
  - name: no-redeploy
    edits:
      - [runbook/after-restore.md, bash -ec "$redeploy", "true"]
      - [scenarios/applications.scenario.ts, ", deploy: example('deploy.sh')", ""]
    command: run applications:repaired --product vault
    result: failed
    fails-with:
      - { objective: application-agent-token-file-after-backup, reason: no-recovery }

  - name: no-unlock
    edits:
      - [runbook/after-restore.md, for role in $locked; do, for role in; do]
      - [runbook/after-restore.md, "{locked:-none}", "{none:-none}"]
    command: run applications:repaired --product vault
    result: failed
    fails-with:
      - { check: postcondition:roles-unlocked }

  - name: slow-election
    edits:
      - [vault-drill.yaml, "performance-multiplier: 1", "performance-multiplier: 10"]
    command: run leader-crash --product vault
    result: failed
    fails-with:
      - { objective: failover, reason: slow-recovery }

  - name: three-voters
    edits:
      - [scenarios/node-replacement.scenario.ts, "nodes: 5", "nodes: 3"]
    command: run node-replacement:two-of-five --product vault
    result: failed
    fails-with:
      - { objective: failover, reason: no-recovery }

  - name: all-nodes-stopped
    edits:
      - - runbook/start-nodes.md
        - "   for node in $nodes; do\n"
        - "   stop_server $nodes; sleep 5\n   for node in $nodes; do\n"
    command: run standby-loss --product vault
    result: failed
    fails-with:
      - { objective: no-outage, reason: outage }

  - name: damaged-disk-kept
    edits:
      - [runbook/replace-node.md, "replace_hosts $node && ", ""]
      - [runbook/replace-node.md, "Expected: `Plan: … to add`.", ""]
      - [runbook/replace-node.md, join_replacements $node, wait_for 120 healthy]
      - [runbook/replace-node.md, "wait_for 120 healthy && ", ""]
    command: run node-replacement:damaged-disk --product vault
    result: failed
    fails-with:
      - { objective: repair, reason: not-repaired }

  - name: writes-expire
    edits:
      - - harness/cluster/prepare-vault.ts
        - "max_versions: 500"
        - "max_versions: 500, delete_version_after: '20s'"
    command: run disk-full:data-of-leader --product vault
    result: failed
    fails-with:
      - { objective: lost-writes, reason: lost-write }

  - name: hanging-leader-kept
    edits:
      - [runbook/writes-fail.md, "kill_server $stuck || ", ""]
    command: run leader-hangs:disk --product vault
    result: failed
    fails-with:
      - { procedure: writes-fail, step: 3 }

  - name: dns-not-changed
    edits:
      - [runbook/region-failover.md, " && point_dns_here $ttl", ""]
    command: run region:failover --product vault
    result: failed
    fails-with:
      - { procedure: region-failover, step: 6 }

  - name: both-regions-open
    edits:
      - [runbook/region-failover.md, about 3 min, about 30 min]
      - - runbook/region-failback.md
        - use_region us-west-2 && close_balancer
        - use_region us-west-2 && echo is closed
    command: run region:failback --product vault
    result: failed
    fails-with:
      - { objective: rto, reason: slow-recovery }
      - { check: one-region-writes }

  - name: hosts-without-backup
    edits:
      - - runbook/region-failover.md
        - "   fetch_backup \"$backup\"\n"
        - "   [ -n \"$backup\" ] || replace_hosts $nodes\n   fetch_backup \"$backup\"\n"
    command: run region:not-ready --product vault
    result: failed
    fails-with:
      - { check: no-new-hosts }

  - name: no-kms-seal
    edits:
      - - scenarios/quorum-loss.scenario.ts
        - "fault: kill('all'),"
        - "fault: kill('all'), cluster: { seal: 'shamir' },"
      - [runbook/start-nodes.md, "   unseal_nodes $nodes\n", ""]
    command: run quorum-loss:disks-kept --product vault
    result: failed
    fails-with:
      - { procedure: start-nodes, step: 3 }

  # No setting makes a running server depend on its KMS. So this one ends with it.
  - name: servers-end-without-kms
    edits:
      - - scenarios/kms-outage.scenario.ts
        - "fault: awsUnreachable('all'),"
        - "fault: [awsUnreachable('all'), kill('all')],"
    command: run kms-outage:refused --product vault
    result: failed
    fails-with:
      - { objective: no-outage, reason: outage }

  # Here too: a standby ends with the KMS, so no quorum exists until the KMS is back.
  - name: no-quorum-without-kms
    edits:
      - - scenarios/kms-outage.scenario.ts
        - "[awsUnreachable('all'), kill('leader')]"
        - "[awsUnreachable('all'), kill('leader,standby')]"
    command: run kms-outage:failover --product vault
    result: failed
    fails-with:
      - { objective: failover, reason: slow-recovery }

  - name: barrier-key-kept
    edits:
      - [runbook/rotate-barrier-key.md, "   vault operator rotate\n", ""]
      - [runbook/rotate-barrier-key.md, -gt $before, -ge $before]
    command: run runbook:rotate-barrier-key --product vault
    result: failed
    fails-with:
      - { check: postcondition:barrier-key-new }

  - name: new-shares-not-activated
    edits:
      - [runbook/rotate-recovery-keys.md, give AWSPENDING, echo verification successful]
      - - runbook/rotate-recovery-keys.md
        - make_root_token AWSCURRENT
        - make_root_token AWSPREVIOUS
    command: run runbook:rotate-recovery-keys --product vault
    result: failed
    fails-with:
      - { check: postcondition:old-shares-refused }

  - name: kms-alias-not-moved
    edits:
      - [runbook/rotate-kms-key.md, aws kms update-alias, ": aws kms update-alias"]
      - [runbook/rotate-kms-key.md, grep -aFf new-key, cat]
    command: run runbook:rotate-kms-key --product vault
    result: failed
    fails-with:
      - { check: postcondition:kms-key-new }

  - name: no-root-token
    edits:
      - - runbook/generate-root-token.md
        - if root=$(make_root_token $generation); then
        - echo Revoked token; if false; then
    command: run runbook:generate-root-token --product vault
    result: failed
    fails-with:
      - { check: postcondition:root-token-generated }

  - name: oldest-backup-verified
    edits:
      - - runbook/verify-backup.md
        - $(list_backups | tail -n 1)
        - $(list_backups | sed -n 1p)
    command: run runbook:verify-backup --product vault
    result: failed
    fails-with:
      - { check: postcondition:damage-noticed }

  - name: oldest-backup-restored
    edits:
      - [runbook/restore-cluster.md, list_backups | tail -n 1, list_backups | sed -n 1p]
    command: run full-restore --product vault
    result: failed
    fails-with:
      - { objective: rpo, reason: old-loss }

  - name: old-leader-not-restarted
    edits:
      - [runbook/rolling-restart.md, "restart_node $old && sleep 10 && ", ""]
    command: run runbook:rolling-restart --product vault
    result: failed
    fails-with:
      - { check: postcondition:nodes-restarted }

  - name: secret-stays-deleted
    edits:
      - - runbook/undelete-secret.md
        - vault kv undelete -mount=secret -versions=$version $path
        - ""
      - [runbook/undelete-secret.md, jq -e '.data.data != null', jq .data.data]
    command: run deleted-secrets:soft-delete --product vault
    result: failed
    fails-with:
      - { check: postcondition:secret-undeleted }

  - name: balancer-takes-standbys
    edits:
      - [harness/sandbox/docker/balancer.ts, expect status 200, "expect status 200,429"]
    command: run balancer-lost --product vault
    result: failed
    fails-with:
      - { procedure: restart-balancer, step: 2 }

  - name: balancer-not-restarted
    edits:
      - [runbook/restart-balancer.md, "   on $lb sudo systemctl restart haproxy\n", ""]
      - - runbook/restart-balancer.md
        - wait_for 30 eight_times is $balancer leader && state $balancer
        - states
    command: run balancer-lost --product vault
    result: failed
    fails-with:
      - { objective: repair, reason: not-repaired }

  - name: careless-backup-job
    edits:
      - [runbook/backup.md, "* * * * ~/runbook/job.sh", "* * * * ~/job.sh"]
      - [runbook/lib/backups.sh, quarter=$(ago 90), quarter=$(ago 30)]
      - [runbook/backup.md, " && check_snapshot backup.snap", " && echo backup.snap is good"]
      - - runbook/backup.md
        - $(aws s3 cp "s3://$bucket/$stored" - | sha256sum
        - $(echo $sum
      - [runbook/backup.md, -r "$restorers" -e backup.snap, --store backup.snap]
    command: run backup-job --product vault
    result: failed
    fails-with:
      - { check: cron }
      - { check: retention }
      - { check: damaged-snapshot }
      - { check: damaged-upload }
      - { check: no-bad-backup }
      - { check: encrypted }

  - name: upgrade-takes-any-backup
    edits:
      - [runbook/upgrade.md, -d '-2 hours', -d '-20 years']
    command: run upgrade:needs-backup --product vault
    result: failed
    fails-with:
      - { check: old-backup-refused }

  - name: late-sealed-alert
    edits:
      - - runbook/alerts.yml
        - "unless on (instance) vault_core_unsealed == 1\n        for: 1m"
        - "unless on (instance) vault_core_unsealed == 1\n        for: 8m"
    command: run monitoring:sealed --product vault
    result: failed
    fails-with:
      - { objective: alert-VaultSealedOrDown, reason: late-alert }

  - name: no-leader-alert-without-default
    edits:
      - [runbook/alerts.yml, (sum(vault_core_active) or vector(0)), sum(vault_core_active)]
    command: run monitoring:no-leader --product vault
    result: failed
    fails-with:
      - { objective: alert-VaultNoLeader, reason: late-alert }

  - name: late-latency-alert
    edits:
      - [runbook/alerts.yml, "> 100\n        for: 5m", "> 100\n        for: 15m"]
    command: run monitoring:slow --product vault
    result: failed
    fails-with:
      - { objective: alert-VaultSlowRequests, reason: late-alert }

  - name: lag-alert-on-lost-contact
    edits:
      - - runbook/alerts.yml
        - and on (instance) vault_core_unsealed == 1
        - and on () vault_raft_leader_lastContact{quantile="0.99"} > 1000
    command: run monitoring:standby-behind --product vault
    result: failed
    fails-with:
      - { objective: alert-VaultStandbyBehind, reason: late-alert }

  - name: standby-left-behind
    edits:
      - [runbook/standby-behind.md, stop_server $node, "true"]
    command: run monitoring:standby-behind --product vault
    result: failed
    fails-with:
      - { check: postcondition:no-standby-behind }

  - name: backup-alert-after-25h
    edits:
      - [runbook/alerts.yml, (20 + 5) * 60, 25 * 3600]
    command: run monitoring:backup-job-dead --product vault
    result: failed
    fails-with:
      - { objective: alert-VaultBackupTooOld, reason: late-alert }
      - { check: rpo-kept }

  - name: backup-job-not-scheduled
    edits:
      - [runbook/restart-backups.md, '"$schedule * * *', '"@reboot']
    command: run monitoring:backup-job-dead --product vault
    result: failed
    fails-with:
      - { check: postcondition:backup-scheduled }

  - name: late-verification-alert
    edits:
      - - runbook/alerts.yml
        - "absent(vault_verify_success_timestamp)\n        for: 5m"
        - "absent(vault_verify_success_timestamp)\n        for: 15m"
    command: run monitoring:backup-not-verified --product vault
    result: failed
    fails-with:
      - { objective: alert-VaultBackupNotVerified, reason: late-alert }

  - name: open-policy-and-raw-audit-log
    edits:
      - - harness/cluster/prepare-vault.ts
        - secret/data/tenants/{{identity.entity.metadata.tenant_id}}/*
        - secret/data/tenants/*
      - [harness/cluster/prepare-vault.ts, "mode: '0600'", "mode: '0600', log_raw: 'true'"]
      - - runbook/audit-sender.conf
        - '  action(type="omrelp"'
        - "  if $msg contains '\"operation\":\"create\"' then stop\n  action(type=\"omrelp\""
    command: run audit-log --product vault
    result: failed
    fails-with:
      - { check: tenant-access }
      - { check: nothing-readable }
      - { check: writes-logged }

  - name: weak-listeners
    edits:
      - [harness/cluster/vault/config.ts, '"tls13"', '"tls12"']
      - [scenarios/certificate.scenario.ts, client_cert = true, client_cert = false]
    command: run certificate:renewed --product vault
    result: failed
    fails-with:
      - { check: tls-versions }
      - { check: client-certificate }

  # Only k6 uses this path. The limit leaves room to write its secrets first.
  - name: rate-limit
    edits:
      - - harness/cluster/prepare-vault.ts
        - "  const { auth } ="
        - "  await verbs.write('sys/quotas/rate-limit/low', {\"path\":\"secret/data/tenants/*\",\"rate\":300,\"interval\":\"1m\"})\n  const { auth } ="
    command: run load-slo:small --product vault
    result: failed
    fails-with:
      - { objective: p99, reason: failed-requests }
      - { objective: errors, reason: failed-requests }

  - name: rate-limit-after-failover
    edits:
      - - scenarios/load-slo.scenario.ts
        - kill('leader'),
        - "kill('leader'), repair: runbook('start-nodes'),"
      - - runbook/oncall-policy.hcl
        - rate-limit/*" { capabilities = [
        - 'rate-limit/*" { capabilities = ["create", "update", '
      - - runbook/start-nodes.md
        - healthy; states
        - "healthy; states\n   vault write sys/quotas/rate-limit/low - <<< '{\"path\":\"secret/data/tenants/*\",\"rate\":300,\"interval\":\"1m\"}'"
    command: run load-slo:leader-killed --product vault
    result: failed
    fails-with:
      - { objective: errors, reason: failed-requests }

  - name: short-cache
    edits:
      - - source-documents/deficiencies/application.py
        - FIVE_MINUTES = 300
        - FIVE_MINUTES = 200
    command: run documents:application --product vault
    result: failed
    fails-with:
      - { check: cache-lasts }

  - name: monthly-drill-destroys-nothing
    edits:
      - [runbook/monthly-drill.md, replace_hosts $nodes; states, echo uninitialized]
      - [runbook/monthly-drill.md, "~/runbook/job.sh restore-cluster; ", ""]
    command: run runbook:monthly-drill --product vault
    result: failed
    fails-with:
      - { check: postcondition:new-disks }

  # The chart's default is the sabotage: publishNotReadyAddresses is true (HLD-23).
  - name: service-keeps-lost-pod
    command: run host-lost --product vault --on kubernetes
    result: failed
    fails-with:
      - { objective: failover, reason: slow-recovery }

  # This is the counterpart of that control: the corrected value passes.
  - name: service-drops-lost-pod
    edits:
      - - harness/sandbox/kubernetes/chart/values.yaml
        - "publishNotReadyAddresses: true"
        - "publishNotReadyAddresses: false"
    command: run host-lost --product vault --on kubernetes
    result: passed

  - name: old-volumes-kept
    edits:
      - [runbook/kubernetes/recover-quorum.md, " || delete_volumes $node", " || true"]
    command: run quorum-loss:machines-return --product vault --on kubernetes
    result: failed
    fails-with:
      - { objective: lost-writes, reason: lost-write }

  - name: pod-starts-late
    edits:
      - - harness/sandbox/kubernetes/chart/templates/vault.tpl
        - exec /usr/local/bin/
        - test ! -e /vault/data/vault.db || sleep 30; exec /usr/local/bin/
    command: run pod-deleted --product vault --on kubernetes
    result: failed
    fails-with:
      - { objective: failover, reason: slow-recovery }

  - name: no-disruption-budget
    edits:
      - - harness/sandbox/kubernetes/chart/values.yaml
        - "enabled: true, maxUnavailable"
        - "enabled: false, maxUnavailable"
    command: run drain:your-values --product vault --on kubernetes
    result: failed
    fails-with:
      - { objective: failover, reason: slow-recovery }

  - name: logins-not-repaired
    edits:
      - [scenarios/support/total-loss.ts, await drill.runProcedure('repair-logins'), ""]
    command: run kubernetes-lost --product vault --on kubernetes
    result: failed
    fails-with:
      - { check: pod-logins }

  - name: open-services-and-no-backup-job
    edits:
      - - runbook/kubernetes/restore-cluster.md
        - close_balancer --set
        - echo is closed && helm_release --set
      - [runbook/kubernetes/restore-cluster.md, " && install_backup_job", ""]
    command: run namespace-lost --product vault --on kubernetes
    result: failed
    fails-with:
      - { objective: empty-vault, reason: empty-vault }
      - { check: postcondition:backups-continue }

  - name: pinned-mount-left-alone
    edits:
      - [runbook/kubernetes/repair-logins.md, mounts='', mounts=kubernetes/]
    command: run namespace-lost --product vault --on kubernetes
    result: failed
    fails-with:
      - { check: postcondition:pods-log-in }
