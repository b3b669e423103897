# Alerts for areg. "critical" should page somebody; "warning" can wait for working hours.
#
# Each runbook_url names a row of the installed manual. To link to a copy on your own Git server:
#   sed -i 's|file:///usr/share/doc/areg|https://git.example.com/areg/blob/main|' areg.rules.yml

groups:
  # Five hosts export the judgement of "areg-reconfig status", as they see the cluster. These rules make one judgement
  # of them, for the alerts and the dashboard. The alerts are in the same group, so that they see it at once.
  - name: areg-cluster
    interval: 5s
    rules:
      - record: instance:areg_cluster_members_up:fresh
        expr: areg_cluster_members_up and areg_cluster_judgement_age_seconds < 60
      # A host that is cut off sees an unavailable cluster. So only the hosts that see the most members count.
      - record: cluster:areg_cluster_members_up:max
        expr: max by (cluster) (instance:areg_cluster_members_up:fresh)
      - record: instance:areg_cluster_members_up:best
        expr: instance:areg_cluster_members_up:fresh == on (cluster) group_left cluster:areg_cluster_members_up:max
      # If these hosts differ, the best health counts, and every problem.
      - record: cluster:areg_cluster_health:min
        expr: |
          min by (cluster) (
            areg_cluster_health and on (job, instance) instance:areg_cluster_members_up:best
          )
      - record: pool:areg_cluster_pool_read_tolerance:max
        expr: |
          max by (cluster, pool) (
            areg_cluster_pool_read_tolerance and on (job, instance) instance:areg_cluster_members_up:best
          )
      - record: pool:areg_cluster_pool_write_tolerance:max
        expr: |
          max by (cluster, pool) (
            areg_cluster_pool_write_tolerance and on (job, instance) instance:areg_cluster_members_up:best
          )
      - record: pool:areg_cluster_pool_machine_tolerance:max
        expr: |
          max by (cluster, pool) (
            areg_cluster_pool_machine_tolerance and on (job, instance) instance:areg_cluster_members_up:best
          )
      - record: pool:areg_cluster_pool_changes:max
        expr: |
          max by (cluster, pool, state) (
            areg_cluster_pool_changes and on (job, instance) instance:areg_cluster_members_up:best
          )
      - record: cluster:areg_cluster_members:max
        expr: |
          max by (cluster) (
            areg_cluster_members and on (job, instance) instance:areg_cluster_members_up:best
          )
      - record: cluster:areg_cluster_lost_values:max
        expr: |
          max by (cluster) (
            areg_cluster_lost_values and on (job, instance) instance:areg_cluster_members_up:best
          )
      - record: cluster:areg_cluster_lacking_registers:max
        expr: |
          max by (cluster) (
            areg_cluster_lacking_registers and on (job, instance) instance:areg_cluster_members_up:best
          )
      - record: member:areg_cluster_member_up:min
        expr: |
          min by (cluster, member) (
            areg_cluster_member_up and on (job, instance) instance:areg_cluster_members_up:best
          )
      - record: member:areg_cluster_member_problem:max
        expr: |
          max by (cluster, member, problem) (
            areg_cluster_member_problem and on (job, instance) instance:areg_cluster_members_up:best
          )
      - record: member:areg_cluster_member_slow:max
        expr: |
          max by (cluster, member, cause) (
            areg_cluster_member_slow and on (job, instance) instance:areg_cluster_members_up:best
          )

      # Lost values and a stuck change also count as unavailable, but have alerts of their own.
      - alert: AregClusterUnavailable
        expr: |
          min by (cluster) (pool:areg_cluster_pool_write_tolerance:max) < 0
          or (
            cluster:areg_cluster_health:min == 3
            unless on (cluster) cluster:areg_cluster_lost_values:max > 0
            unless on (cluster) pool:areg_cluster_pool_changes:max{state="stuck"} > 0
          )
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: Cluster {{ $labels.cluster }} is unavailable
          description: >-
            Reads or writes fail, because too many members are down or full. "areg-reconfig status" names the next
            step.
          runbook_url: file:///usr/share/doc/areg/docs/operate/recover.md#unavailable

      # A rolling restart may keep a cluster at risk for long, but each member only for a short time.
      - alert: AregClusterAtRisk
        expr: |
          cluster:areg_cluster_health:min == 2
          and on (cluster) (
            member:areg_cluster_member_problem:max
            and on (cluster, member) member:areg_cluster_member_problem:max offset 10m
          )
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: Cluster {{ $labels.cluster }} is at risk
          description: >-
            A member has had a problem for 10 minutes, and the next failure may stop reads or writes, or lose a value.
            "areg-reconfig status" names the next step.
          runbook_url: file:///usr/share/doc/areg/docs/operate/recover.md#at-risk

      - alert: AregClusterUnknown
        expr: |
          group by (cluster) (up{job="areg"})
          unless group by (cluster) (up and on (job, instance) instance:areg_cluster_members_up:fresh)
          or absent(up{job="areg"} or areg_host_info)
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: No host reports the health of cluster {{ $labels.cluster }}
          description: >-
            All hosts are down, or Prometheus cannot reach them, or none can judge the cluster. Other alerts cannot
            fire. Check the targets of Prometheus, and run "areg-reconfig status".
          runbook_url: file:///usr/share/doc/areg/docs/operate/recover.md#unknown

      - alert: AregValuesLost
        expr: cluster:areg_cluster_lost_values:max > 0
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: Cluster {{ $labels.cluster }} has lost values
          description: >-
            The members that are up have too few intact fragments of at least {{ $value }} of the values, so reads of
            these fail. Start the members that are down; "areg-reconfig status" names the keys.
          runbook_url: file:///usr/share/doc/areg/docs/operate/recover.md#values-lost

      - alert: AregChangeStuck
        expr: pool:areg_cluster_pool_changes:max{state="stuck"} > 0
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: A change of pool {{ $labels.pool }} in cluster {{ $labels.cluster }} is stuck
          description: >-
            Some registers cannot be moved. Replace their lost values or make room, then run "areg-reconfig resume".
          runbook_url: file:///usr/share/doc/areg/docs/operate/recover.md#stuck

      - alert: AregChangeBlocked
        expr: pool:areg_cluster_pool_changes:max{state="blocked"} > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: A change of pool {{ $labels.pool }} in cluster {{ $labels.cluster }} is blocked
          description: >-
            Too few hosts serve, have room, or reach each other. Bring them back, then run "areg-reconfig resume".
          runbook_url: file:///usr/share/doc/areg/docs/operate/recover.md#blocked

      - alert: AregRebalancingHeld
        expr: |
          max by (cluster) (areg_cluster_shards_held and on (job, instance) instance:areg_cluster_members_up:best) > 0
        for: 30m
        labels:
          severity: warning
        annotations:
          summary: The rebalancing of cluster {{ $labels.cluster }} is held up
          description: >-
            {{ $value }} shards wait for a host that does not serve. "areg-reconfig status" names it.
          runbook_url: file:///usr/share/doc/areg/docs/operate/recover.md#held

      - alert: AregClusterSpaceLow
        expr: |
          max by (cluster) (
            areg_cluster_shortfall_bytes and on (job, instance) instance:areg_cluster_members_up:best
          ) > 0
        for: 30m
        labels:
          severity: warning
        annotations:
          summary: Cluster {{ $labels.cluster }} could not repair the loss of its largest host
          description: >-
            The other hosts lack {{ $value | humanize1024 }}B for its data. Add a host, or delete registers.
          runbook_url: file:///usr/share/doc/areg/docs/operate/recover.md#shortfall

      # A pool that tolerates no host failure is at risk, and one with too few machines cannot do better.
      - alert: AregMachineLossFatal
        expr: |
          pool:areg_cluster_pool_machine_tolerance:max == 0
          and pool:areg_cluster_pool_read_tolerance:max > 0
          and pool:areg_cluster_pool_write_tolerance:max > 0
          and on (cluster, pool) areg_cluster_pool_has_enough_machines == 1
        for: 30m
        labels:
          severity: warning
        annotations:
          summary: The loss of one machine would stop pool {{ $labels.pool }} of cluster {{ $labels.cluster }}
          description: >-
            Too many members of a shard share a machine, or a member on another machine has a problem. "areg-reconfig
            status" names the command that spreads the pool, or that member.
          runbook_url: file:///usr/share/doc/areg/docs/operate/recover.md#one-machine

      - alert: AregHostRemoved
        expr: |
          time() - max by (cluster) (
            areg_cluster_auto_rebuild_timestamp_seconds > 0
            and on (job, instance) instance:areg_cluster_members_up:best
          ) < 24 * 3600
        labels:
          severity: warning
        annotations:
          summary: Cluster {{ $labels.cluster }} has removed a host that had failed
          description: >-
            The other hosts began to rebuild its data {{ $value | humanizeDuration }} ago. "areg-reconfig status" names
            the host; give it a new disk, or repair it and add it again.
          runbook_url: file:///usr/share/doc/areg/docs/operate/recover.md#removed

      - alert: AregChangeUnfinished
        expr: |
          sum by (cluster, pool) (pool:areg_cluster_pool_changes:max{state=~"idle|paused"}) > 0
          unless on (cluster) pool:areg_cluster_pool_changes:max{state="moving"} > 0
        for: 30m
        labels:
          severity: warning
        annotations:
          summary: A change of pool {{ $labels.pool }} in cluster {{ $labels.cluster }} is not finished
          description: >-
            The change was paused or interrupted, and no host has moved registers for 30 minutes. Run "areg-reconfig
            resume".
          runbook_url: file:///usr/share/doc/areg/docs/operate/recover.md#resume

      - alert: AregMemberDown
        expr: |
          member:areg_cluster_member_problem:max{problem="down"}
          unless on (cluster, member) member:areg_cluster_member_problem:max{problem="new_address"}
        for: 30s
        labels:
          severity: warning
        annotations:
          summary: Member {{ $labels.member }} of cluster {{ $labels.cluster }} is down
          description: The other hosts get no answer from it. Start it, check its network, or replace it.
          runbook_url: file:///usr/share/doc/areg/docs/operate/recover.md#down

      - alert: AregMemberStalled
        expr: member:areg_cluster_member_problem:max{problem="stalled"}
        for: 30s
        labels:
          severity: warning
        annotations:
          summary: Member {{ $labels.member }} of cluster {{ $labels.cluster }} is stalled
          description: >-
            A commit or a read hangs. Check its disk; if the disk has failed, stop the host and replace
            it.
          runbook_url: file:///usr/share/doc/areg/docs/operate/recover.md#stalled

      - alert: AregMemberSlow
        expr: member:areg_cluster_member_slow:max
        for: 30s
        labels:
          severity: warning
        annotations:
          summary: Member {{ $labels.member }} of cluster {{ $labels.cluster }} is slow
          description: >-
            It answers several times later than its peers. Check its {{ $labels.cause }}; "areg-reconfig status" shows
            the times.
          runbook_url: file:///usr/share/doc/areg/docs/operate/recover.md#slow

      - alert: AregMemberDenied
        expr: member:areg_cluster_member_problem:max{problem="denied"}
        for: 30s
        labels:
          severity: warning
        annotations:
          summary: Member {{ $labels.member }} of cluster {{ $labels.cluster }} is denied
          description: >-
            It refuses the other hosts, or they do not trust its key. "areg-reconfig status" names the key to correct.
          runbook_url: file:///usr/share/doc/areg/docs/operate/recover.md#denied

      - alert: AregMemberAddressTaken
        expr: member:areg_cluster_member_problem:max{problem="stranger"}
        for: 30s
        labels:
          severity: warning
        annotations:
          summary: Member {{ $labels.member }} of cluster {{ $labels.cluster }} is not at its address
          description: Another host answers there. Correct the id or the address of that host.
          runbook_url: file:///usr/share/doc/areg/docs/operate/recover.md#stranger

      - alert: AregMemberMoved
        expr: member:areg_cluster_member_problem:max{problem="new_address"}
        for: 30s
        labels:
          severity: warning
        annotations:
          summary: Member {{ $labels.member }} of cluster {{ $labels.cluster }} is at a new address
          description: Its configurations still name the old address. Run "areg-reconfig host move".
          runbook_url: file:///usr/share/doc/areg/docs/operate/recover.md#new-address

      - alert: AregMemberStarting
        expr: member:areg_cluster_member_problem:max{problem="starting"}
        for: 30s
        labels:
          severity: warning
        annotations:
          summary: Member {{ $labels.member }} of cluster {{ $labels.cluster }} does not finish its start
          description: It serves nothing until enough members have answered it. Start the other members.
          runbook_url: file:///usr/share/doc/areg/docs/operate/recover.md#starting

      - alert: AregMemberDataGone
        expr: member:areg_cluster_member_problem:max{problem="data_gone"}
        for: 30s
        labels:
          severity: warning
        annotations:
          summary: Member {{ $labels.member }} of cluster {{ $labels.cluster }} has lost its data
          description: >-
            It has started with an empty directory, and serves nothing. Rebuild it with "areg-reconfig apply replace
            {{ $labels.member }} {{ $labels.member }}".
          runbook_url: file:///usr/share/doc/areg/docs/operate/recover.md#data-gone

      - alert: AregMemberFilesLost
        expr: member:areg_cluster_member_problem:max{problem="files_lost"}
        for: 30s
        labels:
          severity: warning
        annotations:
          summary: Member {{ $labels.member }} of cluster {{ $labels.cluster }} has lost its files
          description: >-
            They were deleted or replaced. It still serves, but its next start loses their data. Keep it running;
            "areg-reconfig status" names the next step.
          runbook_url: file:///usr/share/doc/areg/docs/operate/recover.md#files-lost

      - alert: AregMemberCorrupt
        expr: member:areg_cluster_member_problem:max{problem="corrupt_records"}
        for: 30s
        labels:
          severity: warning
        annotations:
          summary: Member {{ $labels.member }} of cluster {{ $labels.cluster }} has corrupt records
          description: It does not answer for some registers. Check its disk, and rebuild it.
          runbook_url: file:///usr/share/doc/areg/docs/operate/recover.md#corrupt-records

      - alert: AregMemberFenced
        expr: member:areg_cluster_member_problem:max{problem="fenced"}
        for: 30s
        labels:
          severity: warning
        annotations:
          summary: Member {{ $labels.member }} of cluster {{ $labels.cluster }} is fenced
          description: >-
            Its data directory went back in time or is damaged, so it serves nothing. Keep the directory.
            "areg-reconfig status" names the next step.
          runbook_url: file:///usr/share/doc/areg/docs/operate/recover.md#fenced

      - alert: AregMemberOtherClusterFile
        expr: member:areg_cluster_member_problem:max{problem="other_cluster"}
        for: 30s
        labels:
          severity: warning
        annotations:
          summary: Member {{ $labels.member }} of cluster {{ $labels.cluster }} has another cluster file
          description: >-
            It serves nothing. Move its directory aside, start it with the cluster file of the others, and rebuild it.
          runbook_url: file:///usr/share/doc/areg/docs/operate/recover.md#other-cluster

      - alert: AregMemberFull
        expr: member:areg_cluster_member_problem:max{problem="full"}
        for: 30s
        labels:
          severity: warning
        annotations:
          summary: Member {{ $labels.member }} of cluster {{ $labels.cluster }} is full
          description: >-
            It refuses large values, or all of them. Delete registers, free disk space, or raise storage.quota.
          runbook_url: file:///usr/share/doc/areg/docs/operate/recover.md#full

      - alert: AregMemberCatchingUp
        expr: |
          member:areg_cluster_member_problem:max{problem="catching_up"}
          unless on (cluster, member) member:areg_cluster_member_problem:max{problem="full"}
        for: 30m
        labels:
          severity: warning
        annotations:
          summary: Member {{ $labels.member }} of cluster {{ $labels.cluster }} is still catching up
          description: It has been fetching missed writes for 30 minutes. Stop no other host meanwhile.
          runbook_url: file:///usr/share/doc/areg/docs/operate/recover.md#catching-up

      - alert: AregMemberLacksFragments
        expr: |
          member:areg_cluster_member_problem:max{problem="lacks_fragments"}
          unless on (cluster, member) member:areg_cluster_member_problem:max{problem="full"}
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: Member {{ $labels.member }} of cluster {{ $labels.cluster }} lacks fragments
          description: It has not rebuilt them within 5 minutes. Check its disk, and run "areg-reconfig repair".
          runbook_url: file:///usr/share/doc/areg/docs/operate/recover.md#lacks-fragments

      # Both ends of a broken connection have the problem, so this alert names no member.
      - alert: AregMembersCutOff
        expr: count by (cluster) (member:areg_cluster_member_problem:max{problem="cannot_reach"})
        for: 30s
        labels:
          severity: warning
        annotations:
          summary: Members of cluster {{ $labels.cluster }} cannot reach each other
          description: >-
            Changes and readers' keys need these connections. "areg-reconfig status" names the hosts; check firewalls,
            routes and names.
          runbook_url: file:///usr/share/doc/areg/docs/operate/recover.md#cannot-reach

      - alert: AregHostNotScraped
        expr: |
          up{job="areg"} == 0
          and on (cluster) cluster:areg_cluster_members_up:max == cluster:areg_cluster_members:max
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: Prometheus cannot scrape {{ $labels.instance }} of cluster {{ $labels.cluster }}
          description: >-
            All members serve, but this target's own alerts cannot fire. Check its setting metrics.listen and its
            port, or remove the target.
          runbook_url: file:///usr/share/doc/areg/docs/operate/recover.md#not-scraped

  # The hosts' own metrics. The product with areg_host_info adds the labels "cluster" and "host".
  - name: areg-hosts
    interval: 5s
    rules:
      # A host that starts or stalls leaves out this series for a while.
      - record: instance:areg_host_info:last
        expr: |
          topk by (job, instance) (1, group by (job, instance, cluster, host) (last_over_time(areg_host_info[5m])))

      # Repair is often faster than a judgement, so this rule looks at what was found. A clean scrub ends the alert.
      - alert: AregHostDamage
        expr: |
          (
            areg_scrub_damaged > 0
            or (increase(areg_replica_damaged_total[15m]) > 0 unless areg_scrub_age_seconds < 15 * 60)
          )
          * on (job, instance) group_left (cluster, host) instance:areg_host_info:last
        labels:
          severity: warning
        annotations:
          summary: Host {{ $labels.host }} of cluster {{ $labels.cluster }} has found damaged data
          description: >-
            It rebuilds damaged fragments by itself, but its disk may be failing. Check the disk, then run
            "areg-reconfig scrub {{ $labels.host }}".
          runbook_url: file:///usr/share/doc/areg/docs/operate/recover.md#damage

      # Such a host may never be down for long enough to raise AregMemberDown.
      - alert: AregHostRestarting
        expr: |
          (changes(process_start_time_seconds[15m]) >= 5)
          * on (job, instance) group_left (cluster, host) instance:areg_host_info:last
        labels:
          severity: warning
        annotations:
          summary: Host {{ $labels.host }} of cluster {{ $labels.cluster }} keeps restarting
          description: It has started {{ $value }} times in 15 minutes. "journalctl -u aregd" shows why.
          runbook_url: file:///usr/share/doc/areg/docs/operate/recover.md#restarting

      - alert: AregHostSpaceLow
        expr: |
          (
            areg_store_free_bytes < 0.2 * (areg_store_free_bytes + areg_store_used_bytes)
            or areg_store_free_bytes and predict_linear(areg_store_free_bytes[6h], 24 * 3600) < 0
              and areg_store_free_bytes offset 6h
          )
          * on (job, instance) group_left (cluster, host) instance:areg_host_info:last
          unless on (cluster, host)
            label_join(member:areg_cluster_member_problem:max{problem="full"}, "host", "", "member")
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: Host {{ $labels.host }} of cluster {{ $labels.cluster }} is running out of space
          description: >-
            {{ $value | humanize1024 }}B are free, which is less than 20 %, or lasts less than a day. Delete
            registers, free disk space, or raise storage.quota.
          runbook_url: file:///usr/share/doc/areg/docs/operate/recover.md#space-low

      - alert: AregHostScrubOverdue
        expr: |
          ((areg_scrub_age_seconds or areg_uptime_seconds) > 2 * (areg_scrub_every_seconds > 0))
          * on (job, instance) group_left (cluster, host) instance:areg_host_info:last
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: Host {{ $labels.host }} of cluster {{ $labels.cluster }} is behind with its scrub
          description: >-
            No scrub has ended for {{ $value | humanizeDuration }}, so damage may go unnoticed. Raise scrub.rate.
          runbook_url: file:///usr/share/doc/areg/docs/operate/recover.md#scrub-overdue

      - alert: AregHostExpiryLate
        expr: |
          (areg_expiry_late_seconds > 10)
          * on (job, instance) group_left (cluster, host) instance:areg_host_info:last
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: Expiry is late on host {{ $labels.host }} of cluster {{ $labels.cluster }}
          description: >-
            A key has outlived its TTL, or its transaction, by {{ $value | humanizeDuration }}. "areg-reconfig status"
            shows whether a shard lacks its quorum, or a key stays locked.
          runbook_url: file:///usr/share/doc/areg/docs/operate/recover.md#expiry-late

      - alert: AregHostSlowCommits
        expr: |
          (histogram_quantile(0.99, rate(areg_writer_commit_seconds_bucket[5m])) > 0.5)
          * on (job, instance) group_left (cluster, host) instance:areg_host_info:last
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: Host {{ $labels.host }} of cluster {{ $labels.cluster }} commits slowly
          description: >-
            1 % of its commits take more than {{ $value | humanizeDuration }}. Check its disk, and what else uses the
            disk.
          runbook_url: file:///usr/share/doc/areg/docs/operate/recover.md#slow-commits

      - alert: AregHostDescriptorsLow
        expr: |
          (process_open_fds / process_max_fds > 0.8)
          * on (job, instance) group_left (cluster, host) instance:areg_host_info:last
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: Host {{ $labels.host }} of cluster {{ $labels.cluster }} is running out of file descriptors
          description: >-
            It uses {{ $value | humanizePercentage }} of its limit, at which it takes no new connections. Raise
            LimitNOFILE, or look for clients that leak connections.
          runbook_url: file:///usr/share/doc/areg/docs/operate/recover.md#descriptors

  # The node exporter of the machine that makes the backups shows these metrics; in Kubernetes, kube-state-metrics.
  - name: areg-backup
    rules:
      # It also fires for a week after that machine has gone silent. Its clock may be wrong, so a time from the future
      # does not count, nor one that has stayed the same.
      - alert: AregBackupTooOld
        expr: >-
          time() - last_over_time(areg_backup_last_success_timestamp_seconds[1w]) > 30 * 3600
          or time() - last_over_time(areg_backup_last_success_timestamp_seconds[1w]) < -3600
          or last_over_time(areg_backup_last_success_timestamp_seconds[1w])
          == last_over_time(areg_backup_last_success_timestamp_seconds[1w] offset 30h)
        labels:
          severity: warning
        annotations:
          summary: The backup on {{ $labels.instance }} is too old
          description: >-
            No export that began in the last 30 hours is complete, or that machine's clock is wrong. See
            "journalctl -u areg-backup" there.
          runbook_url: file:///usr/share/doc/areg/docs/operate/recover.md#backup-old

      - alert: AregBackupPartial
        expr: areg_backup_missing > 0
        labels:
          severity: warning
        annotations:
          summary: >-
            The backup on {{ $labels.instance }} lacks {{ if eq $labels.what "instant" }}an instant{{ else }}some
            {{ $labels.what }}{{ end }} of the pool {{ or $labels.pool "of the cluster file" }}
          description: >-
            All else was saved, and no older file was deleted. See "journalctl -u areg-backup" on that machine.
          runbook_url: file:///usr/share/doc/areg/docs/operate/recover.md#backup-partial

      - alert: AregBackupJobTooOld
        expr: >-
          abs(time() - (kube_cronjob_status_last_successful_time{cronjob="areg-backup"}
          or kube_cronjob_created{cronjob="areg-backup"})) > 30 * 3600
        labels:
          severity: warning
        annotations:
          summary: The backup in the namespace {{ $labels.namespace }} is too old
          description: No job of the last 30 hours has made a complete export. The log of its pod has the reason.
          runbook_url: file:///usr/share/doc/areg/docs/operate/recover.md#backup-job

  - name: areg-s3
    rules:
      - alert: AregGatewayDown
        expr: up{job="areg-s3"} == 0 or areg_s3_cluster_up == 0
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: S3 gateway {{ $labels.instance }} does not serve
          description: >-
            It does not answer Prometheus, or cannot reach its cluster. On its machine, see
            "journalctl -u areg-gateway -u areg-s3".
          runbook_url: file:///usr/share/doc/areg/docs/operate/recover.md#gateway-down

      # 501 is no failure: clients try features that are not offered.
      - alert: AregGatewayErrors
        expr: |
          sum without (operation, status) (rate(areg_s3_requests_total{status=~"5..", status!="501"}[5m]))
          / sum without (operation, status) (rate(areg_s3_requests_total[5m])) > 0.05
          unless areg_s3_cluster_up == 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: S3 gateway {{ $labels.instance }} fails {{ $value | humanizePercentage }} of its requests
          description: >-
            The gateway is overloaded, or its pool is full or unavailable. See its log, and "areg-reconfig status".
          runbook_url: file:///usr/share/doc/areg/docs/operate/recover.md#gateway-errors
