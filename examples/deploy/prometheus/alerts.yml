# Alerts on the metrics of the toolkit. Name this file in `rule_files`, and adapt the thresholds.
#
# Several processes may report the gauges of one namespace, so the rules take their maximum. A gauge
# without a known value is NaN. `max` ignores it, and it exceeds no threshold.
groups:
  # The verdict of the console and of `hactl status --check`. A crash loop changes its cause every
  # few seconds, so this does not tell causes apart.
  - name: ha-problems
    rules:
      - alert: HaProblems
        expr: max by (namespace, severity) (max_over_time(ha_problems{severity=~"warning|critical"}[1m])) > 0
        for: 3m
        annotations:
          summary: "{{ $labels.namespace }} has a problem: see `hactl status --check`."

      - alert: HaProblemsStale
        expr: time() - max by (namespace) (max_over_time(ha_problems_read_timestamp_seconds[1d])) > 300
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "No process can read the problems of {{ $labels.namespace }}."

      - alert: HactlTaskHeldBack
        expr: hactl_task_held_back == 1
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.task }} keeps failing on {{ $labels.node }}."

  - name: ha-work-sets
    rules:
      - alert: HaWorkSetStalled
        expr: |
          max by (namespace, work_set) (ha_work_set_oldest_ready_seconds) > 600
          unless max by (namespace, work_set) (ha_work_set_paused) == 1
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "An item of {{ $labels.work_set }} waits too long: no worker lives, or too few do."

      - alert: HaWorkSetDeadLetters
        expr: max by (namespace, work_set) (ha_work_set_items{state="dead"}) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.work_set }} has dead letters: redrive or remove them."

      # Items of a dead worker stay running until another worker takes them back.
      - alert: HaWorkSetItemsStuck
        expr: |
          max by (namespace, work_set) (ha_work_set_items{state="running"}) > 0
          and max by (namespace, work_set) (ha_work_set_workers) == 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "Workers of {{ $labels.work_set }} have died with items, and none is left."

      - alert: HaWorkSetAttemptsFail
        expr: |
          sum by (namespace, work_set) (rate(ha_attempts_total{outcome=~"failed|overdue"}[10m]))
          / sum by (namespace, work_set) (rate(ha_attempts_total[10m])) > 0.25
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "Over a quarter of the attempts of {{ $labels.work_set }} fail."

      - alert: HaWorkSetLeftPaused
        expr: max by (namespace, work_set) (ha_work_set_paused) == 1
        for: 4h
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.work_set }} is still paused."

  - name: ha-jobs
    rules:
      - alert: HaJobNotStarted
        expr: |
          time() - max by (namespace, job_name) (ha_job_next_due_timestamp_seconds) > 300
          unless max by (namespace, job_name) (ha_job_running) == 1
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.job_name }} is overdue, and no node begins it."

      # This fits any schedule. A nightly run has `for` to succeed. The second condition keeps a
      # frequent job quiet that happens to be running at each reading.
      - alert: HaJobNotSucceeding
        expr: |
          max by (namespace, job_name) (ha_job_last_start_timestamp_seconds)
          > max by (namespace, job_name) (ha_job_last_success_timestamp_seconds)
          and time() - max by (namespace, job_name) (ha_job_last_success_timestamp_seconds) > 900
          unless max by (namespace, job_name) (ha_job_paused) == 1
        for: 1h
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.job_name }} fails, was cut short, or runs too long."

      - alert: HaJobLeftPaused
        expr: max by (namespace, job_name) (ha_job_paused) == 1
        for: 4h
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.job_name }} is still paused."

      - alert: HaJobUnreadable
        expr: max by (namespace, job_name) (ha_job_unreadable) == 1
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "The record of {{ $labels.job_name }} is corrupt: see `hactl status jobs`."

  # Without current gauges the alerts above are blind.
  - name: ha-gauges
    rules:
      # The range keeps a namespace in view after its last reader has died.
      - alert: HaGaugesStale
        expr: time() - max by (namespace) (max_over_time(ha_gauges_read_timestamp_seconds[1d])) > 300
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "No process can read the work-sets and jobs of {{ $labels.namespace }}."

      - alert: HaGaugesAbsent
        expr: absent_over_time(ha_gauges_read_timestamp_seconds[1d])
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "No process reports work-sets and jobs: run `record_gauges` or `hactl metrics`."

  - name: ha-sessions
    rules:
      - alert: HaSessionDown
        expr: ha_session_up == 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.node }} has no session: check the store and the network."

      - alert: HaStalled
        expr: ha_stalls > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.recipe }} has stalled on {{ $labels.node }} ({{ $labels.cause }}): read its log."

      - alert: HaSessionLost
        expr: increase(ha_sessions_lost_total{reason=~"expired|session_lost|unhealthy"}[15m]) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.node }} has lost its session, and all that it held."

      - alert: HaStoreRolledBack
        expr: max by (namespace) (increase(ha_discontinuities_total[15m])) > 0
        labels: { severity: warning }
        annotations:
          summary: "The store of {{ $labels.namespace }} may have forgotten commits."

      - alert: HaWorkOutlivedGrant
        expr: increase(ha_overruns_total[15m]) > 0
        labels: { severity: critical }
        annotations:
          summary: "Work on {{ $labels.node }} went on after its grant was lost."
