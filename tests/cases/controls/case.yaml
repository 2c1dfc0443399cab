about: Negative controls. Each sabotages the checkout so that a scenario must fail. Each tested
  requirement in trading-platform/requirements.yaml names one. No reason depends on a close time
  limit, because a disturbed host would then make the run inconclusive.
files: checkout
runs:
  - name: slow-key-holders
    edits:
      - [runbook/steps/phrases.md, "about 20 min", "about 45 min"]
    command: run manual-unseal --product vault
    alone: false # the assumed time alone exceeds the limit
    result: failed
    fails-with:
      - { objective: rto, reason: slow-recovery }

  - name: two-key-shares
    edits:
      - - runbook/steps/phrases.md
        - "while check needs-share $node; do"
        - "for holder in 1 2; do check needs-share $node &&"
    command: run manual-unseal --product vault
    result: failed
    fails-with:
      - { procedure: unseal-nodes, step: 3 }

  - name: slow-restore-of-daily-backup
    edits:
      - [runbook/restore-cluster.md, "about 2 min: the incident", "about 20 min: the incident"]
      - [vault-drill.yaml, "  every: 20min", "  every: 24h"]
    command: run full-restore --product vault
    alone: false # the assumed time alone exceeds the limit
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
      - [runbook/after-restore.md, "done < locked", "done < /dev/null"]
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
      # The plan refuses a certain loss of the quorum. It does not know that the first node leads.
      - [scenarios/node-replacement.scenario.ts, "leader,standby", "leader,third"]
    command: run node-replacement:two-of-five --product vault
    result: failed
    fails-with:
      - { objective: failover, reason: no-recovery }

  - name: all-nodes-stopped
    edits:
      - - runbook/steps/start-down.md
        - "check seal &&"
        - "for node in $nodes; do {{ stop }}; done; sleep 5\ncheck seal &&"
    command: run standby-loss --product vault
    result: failed
    fails-with:
      - { objective: no-outage, reason: outage }

  - name: damaged-disk-kept
    edits:
      - [runbook/steps/replace-nodes.md, "{% include 'replace-hosts', was_removed: true %}", ""]
      - [runbook/steps/replace-nodes.md, "check until caught-up", "echo caught up"]
      - [runbook/steps/replace-nodes.md, "check healthy", "echo the cluster is healthy"]
    command: run node-replacement:damaged-disk --product vault
    result: failed
    fails-with:
      - { objective: repair, reason: not-repaired }

  - name: writes-expire
    edits:
      - - harness/cluster/prepare-vault.ts
        - "max_versions: 500"
        - "max_versions: 500, delete_version_after: '9s'" # the fault lasts 10 s
    command: run disk-full:data-of-leader --product vault
    result: failed
    fails-with:
      - { objective: lost-writes, reason: lost-write }

  - name: hanging-leader-kept
    edits:
      - - runbook/writes-fail.md
        - "sudo systemctl kill -s KILL $unit; sudo systemctl stop $unit"
        - "true"
    command: run leader-hangs:disk --product vault
    result: failed
    fails-with:
      - { procedure: writes-fail, step: 3 }

  - name: dns-not-changed
    edits:
      - [runbook/steps/switch-dns.md, "aws route53 change", ": aws route53 change"]
    command: run region:failover --product vault
    result: failed
    fails-with:
      - { procedure: region-failover, step: 15 }

  - name: both-regions-open
    edits:
      - [runbook/region-failover.md, "about 3 min", "about 30 min"]
      - [runbook/region-failback.md, "set-balancer lb.$secondary_region", ": lb.$secondary_region"]
      - - runbook/bin/checks/nodes.py
        - "    return all(state(server)"
        - "    return server == 'secondary-balancer' or all(state(server)"
    command: run region:failback --product vault
    alone: false # the assumed time alone exceeds the limit
    result: failed
    fails-with:
      - { objective: rto, reason: slow-recovery }
      - { check: one-region-writes }

  - name: hosts-without-backup
    edits:
      - - runbook/steps/fetch-backup.md
        - "> backup-name"
        - "> backup-name ||\n  { terraform apply -auto-approve $(check plan-options $nodes) > /dev/null; false; }"
    command: run region:not-ready --product vault
    result: failed
    fails-with:
      - { check: no-new-hosts }

  - name: no-kms-seal
    edits:
      - [runbook/steps/start-down.md, "{% include 'unseal' %}", ""]
      - - scenarios/quorum-loss.scenario.ts
        - "fault: kill('all'),"
        - "fault: kill('all'), cluster: { seal: 'shamir' },"
    command: run quorum-loss:disks-kept --product vault
    result: failed
    fails-with:
      - { procedure: start-nodes, step: 2 }

  # No setting makes a running server depend on its KMS. So this one ends with it.
  - name: servers-end-without-kms
    edits:
      - - scenarios/kms-outage.scenario.ts
        - "fault: awsUnreachable('all'),"
        - "fault: [awsUnreachable('all'), kill('first,second,third')],"
      # The plan refuses an outage that it can foresee, but this control tests the judge.
      - &no-foresight [harness/drill/plan/check-steps.ts, if (loss === undefined), if (true)]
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
      - *no-foresight
    command: run kms-outage:failover --product vault
    result: failed
    fails-with:
      - { objective: failover, reason: slow-recovery }

  - name: barrier-key-kept
    edits:
      - [runbook/rotate-barrier-key.md, "vault operator rotate", "vault operator key-status"]
    command: run runbook:rotate-barrier-key --product vault
    result: failed
    fails-with:
      - { check: postcondition:barrier-key-new }

  - name: new-shares-not-activated
    edits:
      - [runbook/steps/rotate-shares.md, "{{ rekey }} -verify", "echo verification successful"]
    command: run runbook:rotate-recovery-keys --product vault
    result: failed
    fails-with:
      - { check: postcondition:old-shares-refused }

  - name: kms-alias-not-moved
    edits:
      - [runbook/rotate-kms-key.md, "aws kms update-alias", ": aws kms update-alias"]
      - [runbook/rotate-kms-key.md, "grep -Ff new-key", "cat"]
    command: run runbook:rotate-kms-key --product vault
    result: failed
    fails-with:
      - { check: postcondition:kms-key-new }

  - name: no-root-token
    edits:
      - - runbook/generate-root-token.md
        - "### Begin the generation {#begin}"
        - "### Skip the generation\n\n```sh\necho skip\n```\n\nIf it prints `skip`, go on with step 6.\n\n### Begin the generation {#begin}"
      - [
          runbook/generate-root-token.md,
          "## If it fails",
          "### End\n\n```sh\necho end\n```\n\n## If it fails",
        ]
    command: run runbook:generate-root-token --product vault
    result: failed
    fails-with:
      - { check: postcondition:root-token-generated }

  - name: oldest-backup-verified
    edits:
      - [
          harness/backup/choose-backup.ts,
          "findNewestBackup(all,",
          "findNewestBackup(all.slice(-1),",
        ]
    command: run snapshot-test-job --product vault
    result: failed
    fails-with:
      - { check: newest-tested }

  - name: oldest-backup-restored
    edits:
      - [runbook/bin/checks/backups.py, "= backups[-1]", "= backups[0]"]
    command: run full-restore --product vault
    result: failed
    fails-with:
      - { objective: rpo, reason: old-loss }

  - name: old-leader-not-restarted
    edits:
      - [runbook/steps/roll.md, "list: '$(cat old-leader)'", "list: ''"]
    command: run runbook:rolling-restart --product vault
    result: failed
    fails-with:
      - { check: postcondition:nodes-restarted }

  - name: secret-stays-deleted
    edits:
      - [runbook/undelete-secret.md, "vault kv undelete", ": vault kv undelete"]
      - [runbook/undelete-secret.md, "Expected: `true`.", ""]
    command: run deleted-secrets:soft-delete --product vault
    result: failed
    fails-with:
      - { check: postcondition:secret-undeleted }

  - name: slow-recovery-of-old-secrets
    edits:
      - [runbook/recover-secrets.md, "about 5 min", "about 45 min"]
      - [runbook/bin/checks/backups.py, "= backups[-1]", "= backups[0]"]
    command: run deleted-secrets:tenant --product vault
    alone: false # the assumed time alone exceeds the limit
    result: failed
    fails-with:
      - { objective: rto, reason: slow-recovery }
      - { objective: rpo, reason: old-loss }

  - name: balancer-skips-leader
    edits:
      - [harness/sandbox/docker/balancer.ts, expect status 200, expect status 429]
    command: run balancer-lost --product vault
    result: failed
    fails-with:
      - { procedure: restart-balancer, step: 2 }

  - name: balancer-not-restarted
    edits:
      - [runbook/restart-balancer.md, " && sudo systemctl restart haproxy", ""]
      - - runbook/restart-balancer.md
        - "check wait leader balancer --seconds 30"
        - "echo balancer is leader"
    command: run balancer-lost --product vault
    result: failed
    fails-with:
      - { objective: repair, reason: not-repaired }

  - name: careless-backup-job
    edits:
      - [runbook/backup.md, "~/runbook/jobs/backup >>", "~/backup >>"]
      - [runbook/jobs/backup, tag=daily, tag=frequent]
      - [runbook/jobs/prune-backups, "ago 7", "ago 5"]
      - [runbook/jobs/backup, "check snapshot backup.snap > /dev/null", "echo backup.snap is good"]
      - [
          runbook/jobs/backup,
          '--checksum-sha256 "$checksum" --if-none-match ''*''',
          --checksum-algorithm SHA256,
        ]
      - [runbook/jobs/backup, '--recipient "$restorers" --encrypt', "--store"]
    command: run backup-job --product vault
    result: failed
    fails-with:
      - { check: cron }
      - { check: retention }
      - { check: no-overwrite }
      - { check: local-copies }
      - { check: damaged-snapshot }
      - { check: damaged-upload }
      - { check: no-bad-backup }
      - { check: encrypted }

  - name: upgrade-takes-any-backup
    edits:
      - [runbook/bin/checks/upgrades.py, "in versions else 2", "in versions else None"]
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
      - [runbook/standby-behind.md, "{{ stop }}", "true"]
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
      - [runbook/restart-backups.md, "$backup_schedule", "@reboot"]
    command: run monitoring:backup-job-dead --product vault
    result: failed
    fails-with:
      - { check: postcondition:backup-scheduled }

  - name: late-verification-alert
    edits:
      - - runbook/alerts.yml
        - "result=\"missing\"} == 1\n        for: 5m"
        - "result=\"missing\"} == 1\n        for: 15m"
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
      - [trading-platform/listeners.scenario.ts, client_cert = true, client_cert = false]
    command: run listeners --product vault
    result: failed
    fails-with:
      - { check: tls-versions }
      - { check: client-certificate }

  # Only k6 uses this path. The limit leaves room to write its secrets first. The load is
  # light and short, because most of a heavy one would fail in its warm-up, which is inconclusive.
  - name: rate-limit
    edits:
      - [vault-drill.yaml, "rate: 180", "rate: 90"]
      - [scenarios/load-slo.scenario.ts, "rate: 180, duration: '5min'", "rate: 90, duration: '15s'"]
      - - harness/cluster/prepare-vault.ts
        - "  const { auth } ="
        - "  await verbs.write('sys/quotas/rate-limit/low', {\"path\":\"secret/data/tenants/*\",\"rate\":300,\"interval\":\"1m\"})\n  const { auth } ="
    command: run load-slo:sustained --product vault
    result: failed
    fails-with:
      - { objective: p99, reason: failed-requests }
      - { objective: errors, reason: failed-requests }

  - name: rate-limit-after-failover
    edits:
      - - runbook/steps/healthy.md
        - "check healthy"
        - "check healthy\nvault write sys/quotas/rate-limit/low 'path=secret/data/tenants/*' rate=300 interval=1m"
      - - scenarios/load-slo.scenario.ts
        - incident(kill('leader'))
        - "incident(kill('leader'), { repair: runbook('start-nodes') })"
      - - runbook/oncall-policy.hcl
        - rate-limit/*" { capabilities = [
        - 'rate-limit/*" { capabilities = ["create", "update", '
    command: run load-slo:leader-killed --product vault
    result: failed
    fails-with:
      - { objective: errors, reason: failed-requests }

  - name: short-cache
    edits:
      - - trading-platform/deficiencies/application.py
        - FIVE_MINUTES = 300
        - FIVE_MINUTES = 200
    command: run documents:application --product vault
    result: failed
    fails-with:
      - { check: cache-lasts }

  - name: monthly-drill-destroys-nothing
    edits:
      - - runbook/monthly-drill.md
        - "{% include 'rebuild' %}"
        - "### Pretend\n\n```sh\ndate | tee begun restored\n```"
    command: run runbook:monthly-drill --product vault
    result: failed
    fails-with:
      - { check: postcondition:new-disks }

  # The chart's default is the sabotage: publishNotReadyAddresses is true.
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
      - - runbook/recover-quorum.md
        - $(check nodes not-empty --besides "$(cat survivors)")
        - ""
    command: run quorum-loss:machines-return --product vault --on kubernetes
    result: failed
    fails-with:
      - { objective: lost-writes, reason: lost-write }

  # A forced deletion cuts preStop short, so the leader is killed, and the others wait for a timeout.
  - name: slow-election-of-pods
    edits:
      - [vault-drill.yaml, "performance-multiplier: 1", "performance-multiplier: 10"]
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
      # The first eviction causes an ordinary failover. The second eviction ends the quorum.
      - { objective: later-outage-of-failover, reason: slow-recovery }

  - name: logins-not-repaired
    edits:
      - [scenarios/support/total-loss.ts, await drill.runProcedure('repair-logins'), ""]
    command: run kubernetes-lost --product vault --on kubernetes
    result: failed
    fails-with:
      - { check: pod-logins }

  - name: open-services-and-no-backup-job
    edits:
      - [runbook/steps/phrases.md, "--set server.service.targetPort=9,ui.targetPort=9", ""]
      - - runbook/bin/checks/nodes.py
        - "    return all(state(server)"
        - "    return wanted == 'closed' or all(state(server)"
      - [runbook/restore-cluster.md, "{% include 'install-backup-job' %}", ""]
      # Without a pause, the restore can begin before the Service routes to the empty Vault.
      - [runbook/steps/restore-into-empty.md, "check may restore", "sleep 10; check may restore"]
    command: run namespace-lost --product vault --on kubernetes
    result: failed
    fails-with:
      - { objective: empty-vault, reason: empty-vault }
      - { check: postcondition:backups-continue }

  - name: pinned-mount-left-alone
    edits:
      - [runbook/repair-logins.md, "mounts=''", "mounts=kubernetes/"]
    command: run namespace-lost --product vault --on kubernetes
    result: failed
    fails-with:
      - { check: postcondition:pods-log-in }
