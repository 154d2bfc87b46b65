# Unit tests of `alerts.yml`, for `promtool test rules`. Time begins at 0, with a value each minute.
rule_files: [alerts.yml]
evaluation_interval: 1m

tests:
  - name: a backlog alerts once, unless it is paused, moves or is deleted
    interval: 1m
    input_series:
      - series: 'ha_work_set_oldest_ready_seconds{namespace="shop", work_set="mails", node="a"}'
        values: '0+60x30'
      - series: 'ha_work_set_oldest_ready_seconds{namespace="shop", work_set="mails", node="b"}'
        values: '0+60x30'
      - series: 'ha_work_set_oldest_ready_seconds{namespace="shop", work_set="mails", node="cut-off"}'
        values: 'NaN+0x30'
      - series: 'ha_work_set_oldest_ready_seconds{namespace="shop", work_set="paused"}'
        values: '0+60x30'
      - series: 'ha_work_set_paused{namespace="shop", work_set="paused"}'
        values: '1x250'
      - series: 'ha_work_set_paused{namespace="shop", work_set="mails"}'
        values: '0x250'
      - series: 'ha_work_set_oldest_ready_seconds{namespace="shop", work_set="busy"}'
        values: '90x30'
      - series: 'ha_work_set_oldest_ready_seconds{namespace="shop", work_set="deleted"}'
        values: '0+60x12 NaN+0x17'
    alert_rule_test:
      - { alertname: HaWorkSetStalled, eval_time: 15m, exp_alerts: [] }
      - alertname: HaWorkSetStalled
        eval_time: 16m
        exp_alerts:
          - exp_labels: { namespace: shop, work_set: mails, severity: critical }
            exp_annotations:
              summary: "An item of mails waits too long: no worker lives, or too few do."
      - { alertname: HaWorkSetLeftPaused, eval_time: 239m, exp_alerts: [] }
      - alertname: HaWorkSetLeftPaused
        eval_time: 4h
        exp_alerts:
          - exp_labels: { namespace: shop, work_set: paused, severity: warning }
            exp_annotations:
              summary: "paused is still paused."

  - name: dead letters alert until they are gone
    interval: 1m
    input_series:
      - series: 'ha_work_set_items{namespace="shop", work_set="mails", state="dead"}'
        values: '0 2x9 0x5'
      - series: 'ha_work_set_items{namespace="shop", work_set="busy", state="ready"}'
        values: '7x15'
    alert_rule_test:
      - alertname: HaWorkSetDeadLetters
        eval_time: 10m
        exp_alerts:
          - exp_labels: { namespace: shop, work_set: mails, severity: warning }
            exp_annotations:
              summary: "mails has dead letters: redrive or remove them."
      - { alertname: HaWorkSetDeadLetters, eval_time: 11m, exp_alerts: [] }

  - name: running items alert only without a worker
    interval: 1m
    input_series:
      - series: 'ha_work_set_items{namespace="shop", work_set="mails", state="running"}'
        values: '3x10'
      - series: 'ha_work_set_workers{namespace="shop", work_set="mails"}'
        values: '1x2 0x7'
      - series: 'ha_work_set_items{namespace="shop", work_set="idle", state="running"}'
        values: '0x10'
      - series: 'ha_work_set_workers{namespace="shop", work_set="idle"}'
        values: '0x10'
      - series: 'ha_work_set_items{namespace="shop", work_set="busy", state="running"}'
        values: '3x10'
      - series: 'ha_work_set_workers{namespace="shop", work_set="busy"}'
        values: '2x10'
    alert_rule_test:
      - { alertname: HaWorkSetItemsStuck, eval_time: 7m, exp_alerts: [] }
      - alertname: HaWorkSetItemsStuck
        eval_time: 8m
        exp_alerts:
          - exp_labels: { namespace: shop, work_set: mails, severity: critical }
            exp_annotations:
              summary: "Workers of mails have died with items, and none is left."

  - name: failures count as a share of all attempts
    interval: 1m
    input_series:
      - series: 'ha_attempts_total{namespace="shop", work_set="mails", outcome="completed"}'
        values: '0+10x20'
      - series: 'ha_attempts_total{namespace="shop", work_set="mails", outcome="failed"}'
        values: '0+2x20'
      - series: 'ha_attempts_total{namespace="shop", work_set="mails", outcome="overdue"}'
        values: '0+2x20'
      - series: 'ha_attempts_total{namespace="shop", work_set="busy", outcome="completed"}'
        values: '0+1000x20'
      - series: 'ha_attempts_total{namespace="shop", work_set="busy", outcome="failed"}'
        values: '0+100x20'
    alert_rule_test:
      - alertname: HaWorkSetAttemptsFail
        eval_time: 20m
        exp_alerts:
          - exp_labels: { namespace: shop, work_set: mails, severity: warning }
            exp_annotations:
              summary: "Over a quarter of the attempts of mails fail."

  - name: a job that no node begins alerts, unless a run is in the way
    interval: 1m
    input_series:
      - series: 'ha_job_next_due_timestamp_seconds{namespace="shop", job_name="backup"}'
        values: '600x30'
      - series: 'ha_job_running{namespace="shop", job_name="backup"}'
        values: '0x30'
      - series: 'ha_job_next_due_timestamp_seconds{namespace="shop", job_name="slow"}'
        values: '600x30'
      - series: 'ha_job_running{namespace="shop", job_name="slow"}'
        values: '1x30'
      - series: 'ha_job_next_due_timestamp_seconds{namespace="shop", job_name="punctual"}'
        values: '60+60x30'
      - series: 'ha_job_next_due_timestamp_seconds{namespace="shop", job_name="paused"}'
        values: 'NaN+0x30'
    alert_rule_test:
      - { alertname: HaJobNotStarted, eval_time: 20m, exp_alerts: [] }
      - alertname: HaJobNotStarted
        eval_time: 21m
        exp_alerts:
          - exp_labels: { namespace: shop, job_name: backup, severity: critical }
            exp_annotations:
              summary: "backup is overdue, and no node begins it."

  - name: a job alerts if its run has not succeeded within an hour
    interval: 1m
    input_series:
      - series: 'ha_job_last_start_timestamp_seconds{namespace="shop", job_name="backup"}'
        values: '1x29 1800x70'
      - series: 'ha_job_last_success_timestamp_seconds{namespace="shop", job_name="backup"}'
        values: '2x100'
      - series: 'ha_job_last_start_timestamp_seconds{namespace="shop", job_name="slow"}'
        values: '1x29 1800x70'
      - series: 'ha_job_last_success_timestamp_seconds{namespace="shop", job_name="slow"}'
        values: '2x79 4800x20'
      - series: 'ha_job_last_start_timestamp_seconds{namespace="shop", job_name="frequent"}'
        values: '60+60x100'
      - series: 'ha_job_last_success_timestamp_seconds{namespace="shop", job_name="frequent"}'
        values: '59+60x100'
      - series: 'ha_job_last_start_timestamp_seconds{namespace="shop", job_name="paused"}'
        values: '1800x100'
      - series: 'ha_job_last_success_timestamp_seconds{namespace="shop", job_name="paused"}'
        values: '2x100'
      - series: 'ha_job_paused{namespace="shop", job_name="paused"}'
        values: '1x250'
    alert_rule_test:
      - { alertname: HaJobNotSucceeding, eval_time: 89m, exp_alerts: [] }
      - alertname: HaJobNotSucceeding
        eval_time: 90m
        exp_alerts:
          - exp_labels: { namespace: shop, job_name: backup, severity: critical }
            exp_annotations:
              summary: "backup fails, was cut short, or runs too long."
      - { alertname: HaJobLeftPaused, eval_time: 239m, exp_alerts: [] }
      - alertname: HaJobLeftPaused
        eval_time: 4h
        exp_alerts:
          - exp_labels: { namespace: shop, job_name: paused, severity: warning }
            exp_annotations:
              summary: "paused is still paused."

  - name: a job that fails each minute and has never succeeded alerts
    interval: 1m
    input_series:
      - series: 'ha_job_last_start_timestamp_seconds{namespace="shop", job_name="sync"}'
        values: '0+60x80'
      - series: 'ha_job_last_success_timestamp_seconds{namespace="shop", job_name="sync"}'
        values: '0x80'
    alert_rule_test:
      - alertname: HaJobNotSucceeding
        eval_time: 80m
        exp_alerts:
          - exp_labels: { namespace: shop, job_name: sync, severity: critical }
            exp_annotations:
              summary: "sync fails, was cut short, or runs too long."

  - name: a corrupt job alerts
    interval: 1m
    input_series:
      - series: 'ha_job_unreadable{namespace="shop", job_name="backup"}'
        values: '1x5'
      - series: 'ha_job_unreadable{namespace="shop", job_name="sync"}'
        values: '0x5'
    alert_rule_test:
      - alertname: HaJobUnreadable
        eval_time: 5m
        exp_alerts:
          - exp_labels: { namespace: shop, job_name: backup, severity: critical }
            exp_annotations:
              summary: "The record of backup is corrupt: see `hactl status jobs`."

  - name: one working reader is enough, and a namespace without one alerts
    interval: 1m
    input_series:
      - series: 'ha_gauges_read_timestamp_seconds{namespace="shop", node="a"}'
        values: '0+60x30'
      - series: 'ha_gauges_read_timestamp_seconds{namespace="shop", node="b"}'
        values: '0x30'
      - series: 'ha_gauges_read_timestamp_seconds{namespace="cut-off"}'
        values: '0+60x5 300x24'
      - series: 'ha_gauges_read_timestamp_seconds{namespace="dead"}'
        values: '0+60x5 stale'
    alert_rule_test:
      - { alertname: HaGaugesStale, eval_time: 15m, exp_alerts: [] }
      - alertname: HaGaugesStale
        eval_time: 30m
        exp_alerts:
          - exp_labels: { namespace: cut-off, severity: critical }
            exp_annotations:
              summary: "No process can read the work-sets and jobs of cut-off."
          - exp_labels: { namespace: dead, severity: critical }
            exp_annotations:
              summary: "No process can read the work-sets and jobs of dead."
      - { alertname: HaGaugesAbsent, eval_time: 30m, exp_alerts: [] }

  - name: no reader at all alerts
    interval: 1m
    input_series:
      - series: 'ha_session_up{namespace="shop", node="a"}'
        values: '1x5'
    alert_rule_test:
      - alertname: HaGaugesAbsent
        eval_time: 5m
        exp_alerts:
          - exp_labels: { severity: critical }
            exp_annotations:
              summary: "No process reports work-sets and jobs: run `record_gauges` or `hactl metrics`."

  - name: the first loss of a session alerts, and a shutdown does not
    interval: 1m
    input_series:
      - series: 'ha_session_up{namespace="shop", node="a"}'
        values: '1 0x5'
      - series: 'ha_session_up{namespace="shop", node="b"}'
        values: '1 0 1x4'
      - series: 'ha_sessions_lost_total{namespace="shop", node="a", reason="expired"}'
        values: '0 1x20'
      - series: 'ha_sessions_lost_total{namespace="shop", node="b", reason="shutdown"}'
        values: '0 1x20'
    alert_rule_test:
      - alertname: HaSessionDown
        eval_time: 3m
        exp_alerts:
          - exp_labels: { namespace: shop, node: a, severity: critical }
            exp_annotations:
              summary: "a has no session: check the store and the network."
      - alertname: HaSessionLost
        eval_time: 3m
        exp_alerts:
          - exp_labels: { namespace: shop, node: a, reason: expired, severity: warning }
            exp_annotations:
              summary: "a has lost its session, and all that it held."
      - { alertname: HaSessionLost, eval_time: 20m, exp_alerts: [] }

  - name: a rollback alerts once for all nodes, and an overrun for its node
    interval: 1m
    input_series:
      - series: 'ha_discontinuities_total{namespace="shop", node="a"}'
        values: '0 0 1'
      - series: 'ha_discontinuities_total{namespace="shop", node="b"}'
        values: '0 0 1'
      - series: 'ha_overruns_total{namespace="shop", node="a"}'
        values: '0 0 1'
      - series: 'ha_overruns_total{namespace="shop", node="b"}'
        values: '0 0 0'
    alert_rule_test:
      - { alertname: HaStoreRolledBack, eval_time: 1m, exp_alerts: [] }
      - alertname: HaStoreRolledBack
        eval_time: 2m
        exp_alerts:
          - exp_labels: { namespace: shop, severity: warning }
            exp_annotations:
              summary: "The store of shop may have forgotten commits."
      - alertname: HaWorkOutlivedGrant
        eval_time: 2m
        exp_alerts:
          - exp_labels: { namespace: shop, node: a, severity: critical }
            exp_annotations:
              summary: "Work on a went on after its grant was lost."

  - name: a crash loop alerts although its cause changes, and a restart or a notice does not
    interval: 30s
    input_series:
      - series: 'ha_problems{namespace="shop", cause="failing", severity="critical"}'
        values: '1 0 1 0 1 0 1 0'
      - series: 'ha_problems{namespace="shop", cause="no-leader", severity="critical"}'
        values: '0 1 0 1 0 1 0 1'
      - series: 'ha_problems{namespace="shop", cause="restarted", severity="warning"}'
        values: '1 1 0x5'
      - series: 'ha_problems{namespace="shop", cause="paused", severity="notice"}'
        values: '1x7'
      - series: 'ha_problems_read_timestamp_seconds{namespace="shop"}'
        values: '0+30x7'
      - series: 'hactl_task_held_back{node="box-1", task="bot"}'
        values: '0 1x6'
    alert_rule_test:
      - alertname: HaProblems
        eval_time: 3m
        exp_alerts:
          - exp_labels: { namespace: shop, severity: critical }
            exp_annotations:
              summary: "shop has a problem: see `hactl status --check`."
      - alertname: HactlTaskHeldBack
        eval_time: 3m
        exp_alerts:
          - exp_labels: { node: box-1, task: bot, severity: warning }
            exp_annotations:
              summary: "bot keeps failing on box-1."
      - { alertname: HaProblemsStale, eval_time: 4m, exp_alerts: [] }
      - alertname: HaProblemsStale
        eval_time: 15m
        exp_alerts:
          - exp_labels: { namespace: shop, severity: critical }
            exp_annotations:
              summary: "No process can read the problems of shop."

  - name: a stall that lasts
    interval: 1m
    input_series:
      - series: ha_stalls{namespace="shop",node="a",recipe="work-set",cause="full"}
        values: 1 1 1 0
    alert_rule_test:
      - alertname: HaStalled
        eval_time: 2m
        exp_alerts:
          - exp_labels: { namespace: shop, node: a, recipe: work-set, cause: full, severity: critical }
            exp_annotations:
              summary: "work-set has stalled on a (full): read its log."
      - alertname: HaStalled
        eval_time: 3m
