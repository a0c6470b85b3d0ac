# Tests when each alert fires, and that it does not fire early: promtool test rules alerts.test.yml
rule_files:
  - alerts.yml

evaluation_interval: 15s

tests:
  - name: a node that is down for half a minute
    interval: 15s
    input_series:
      - series: 'up{instance="coordinator:4100",job="assent-coordinator"}'
        values: '1 1 0x20'
    alert_rule_test:
      - eval_time: 45s
        alertname: AssentNodeDown
        exp_alerts: []
      - eval_time: 2m
        alertname: AssentNodeDown
        exp_alerts:
          - exp_labels: { instance: 'coordinator:4100', job: 'assent-coordinator', severity: 'critical' }
            exp_annotations:
              summary: 'Coordinator coordinator:4100 is down'
              runbook: docs/alerts.md#assentnodedown
              console: /

  - name: coordinators whose targets disappear, as when they are scaled to none or get another label
    interval: 15s
    input_series:
      - series: 'up{instance="c-0",job="assent-coordinator"}'
        values: '1x20 stale'
      - series: 'up{instance="c-1",job="assent-coordinator"}'
        values: '1x20 stale'
    alert_rule_test:
      - eval_time: 5m
        alertname: AssentNoCoordinator
        exp_alerts: []
      - eval_time: 30m
        alertname: AssentNoCoordinator
        exp_alerts:
          - exp_labels: { severity: 'critical' }
            exp_annotations:
              summary: 'Prometheus reaches no coordinator'
              runbook: docs/alerts.md#assentnocoordinator
              console: /

  - name: a scrape job with another name
    interval: 15s
    input_series:
      - series: 'up{instance="c-0",job="coordinator"}'
        values: '1x20'
    alert_rule_test:
      - eval_time: 3m
        alertname: AssentNoCoordinator
        exp_alerts:
          - exp_labels: { severity: 'critical' }
            exp_annotations:
              summary: 'Prometheus reaches no coordinator'
              runbook: docs/alerts.md#assentnocoordinator
              console: /

  - name: a node that restarts each three minutes, and one that was upgraded once
    interval: 15s
    input_series:
      - series: 'process_start_time_seconds{instance="c-0",job="assent-coordinator"}'
        values: '100x11 200x11 300x11 400x11 500x11'
      - series: 'process_start_time_seconds{instance="c-1",job="assent-coordinator"}'
        values: '100x11 200x60'
    alert_rule_test:
      - eval_time: 5m
        alertname: AssentNodeRestarts
        exp_alerts: []
      - eval_time: 12m
        alertname: AssentNodeRestarts
        exp_alerts:
          - exp_labels: { instance: 'c-0', job: 'assent-coordinator', severity: 'critical' }
            exp_annotations: &restarts
              summary: 'Coordinator c-0 restarts again and again'
              runbook: docs/alerts.md#assentnoderestarts
              console: /

  - name: a node that ends before it can be asked twice
    interval: 15s
    input_series:
      - series: 'up{instance="c-0",job="assent-coordinator"}'
        values: '1 0 0 1 0 0 1 0 0 1 0 0 1 0 0 1 0 0'
    alert_rule_test:
      - eval_time: 4m
        alertname: AssentNodeRestarts
        exp_alerts:
          - exp_labels: { instance: 'c-0', job: 'assent-coordinator', severity: 'critical' }
            exp_annotations: *restarts

  - name: a node whose clock is an hour ahead, and one that is a second behind
    interval: 15s
    input_series:
      - series: 'assent_clock_ahead_seconds{instance="c-0",job="assent-coordinator"}'
        values: '0 3600x20'
      - series: 'assent_clock_ahead_seconds{instance="c-1",job="assent-coordinator"}'
        values: '-1x20'
    alert_rule_test:
      - eval_time: 30s
        alertname: AssentClockDiffers
        exp_alerts: []
      - eval_time: 3m
        alertname: AssentClockDiffers
        exp_alerts:
          - exp_labels: { instance: 'c-0', job: 'assent-coordinator', severity: 'warning' }
            exp_annotations:
              summary: 'The clocks of c-0 and the database differ by 1h 0m 0s'
              runbook: docs/alerts.md#assentclockdiffers
              console: /

  - name: a node that is not ready for a minute
    interval: 15s
    input_series:
      - series: 'assent_ready{instance="coordinator:4100",job="assent-coordinator"}'
        values: '1 0x20'
    alert_rule_test:
      - eval_time: 1m
        alertname: AssentNodeNotReady
        exp_alerts: []
      - eval_time: 3m
        alertname: AssentNodeNotReady
        exp_alerts:
          - exp_labels: { instance: 'coordinator:4100', job: 'assent-coordinator', severity: 'critical' }
            exp_annotations:
              summary: 'Coordinator coordinator:4100 is not ready'
              runbook: docs/alerts.md#assentnodenotready
              console: /

  - name: a node that declares another one dead
    interval: 15s
    input_series:
      - series: 'assent_alarms_total{instance="coordinator:4100",job="assent-coordinator",code="node_declared_dead"}'
        values: '0x8 1x30'
    alert_rule_test:
      - eval_time: 1m
        alertname: AssentNodeDeclaredDead
        exp_alerts: []
      - eval_time: 5m
        alertname: AssentNodeDeclaredDead
        exp_alerts:
          - exp_labels: { instance: 'coordinator:4100', job: 'assent-coordinator', code: 'node_declared_dead', severity: 'warning' }
            exp_annotations:
              summary: 'coordinator:4100 declared another coordinator dead and is taking over its transactions'
              runbook: docs/alerts.md#assentnodedeclareddead
              console: /

  - name: a takeover that does not finish
    interval: 15s
    input_series:
      - series: 'assent_nodes{instance="coordinator:4100",job="assent-coordinator",state="dead"}'
        values: '0 1x30'
      - series: 'assent_nodes{instance="coordinator:4100",job="assent-coordinator",state="alive"}'
        values: '2x30'
    alert_rule_test:
      - eval_time: 2m
        alertname: AssentTakeoverStuck
        exp_alerts: []
      - eval_time: 4m
        alertname: AssentTakeoverStuck
        exp_alerts:
          - exp_labels: { severity: 'critical' }
            exp_annotations:
              summary: 'Transactions of a dead or stopped coordinator are not taken over'
              runbook: docs/alerts.md#assenttakeoverstuck
              console: /

  - name: commits lost by the database
    interval: 15s
    input_series:
      - series: 'assent_alarms_total{instance="coordinator:4100",job="assent-coordinator",code="lost_commits"}'
        values: '0x8 1x30'
    alert_rule_test:
      - eval_time: 1m
        alertname: AssentIntegrityAlarm
        exp_alerts: []
      - eval_time: 5m
        alertname: AssentIntegrityAlarm
        exp_alerts:
          - exp_labels: { instance: 'coordinator:4100', job: 'assent-coordinator', code: 'lost_commits', severity: 'critical' }
            exp_annotations:
              summary: 'Integrity alarm on coordinator:4100: lost_commits'
              runbook: docs/alerts.md#assentintegrityalarm
              console: /

  - name: commits lost by the database of a service
    interval: 15s
    input_series:
      - series: 'assent_alarms_total{instance="coordinator:4100",job="assent-coordinator",code="participant_lost_commits"}'
        values: '0x8 1x30'
    alert_rule_test:
      - eval_time: 1m
        alertname: AssentParticipantLostCommits
        exp_alerts: []
      - eval_time: 5m
        alertname: AssentIntegrityAlarm
        exp_alerts: []
      - eval_time: 5m
        alertname: AssentParticipantLostCommits
        exp_alerts:
          - exp_labels: { instance: 'coordinator:4100', job: 'assent-coordinator', code: 'participant_lost_commits', severity: 'critical' }
            exp_annotations:
              summary: 'The database of a service has lost commits: run "assent recover"'
              runbook: docs/alerts.md#assentparticipantlostcommits
              console: /

  - name: lost_commits that is recovered after half an hour
    interval: 15s
    input_series:
      - series: 'assent_alarms_total{instance="coordinator:4100",job="assent-coordinator",code="lost_commits"}'
        values: '0x8 1x140'
      - series: 'assent_unrecovered_databases{instance="coordinator:4100",job="assent-coordinator",code="lost_commits"}'
        values: '0x8 1x110 0x30'
    alert_rule_test:
      - eval_time: 25m
        alertname: AssentIntegrityAlarm
        exp_alerts:
          - exp_labels: { instance: 'coordinator:4100', job: 'assent-coordinator', code: 'lost_commits', severity: 'critical' }
            exp_annotations:
              summary: 'Integrity alarm on coordinator:4100: lost_commits'
              runbook: docs/alerts.md#assentintegrityalarm
              console: /
      - eval_time: 35m
        alertname: AssentIntegrityAlarm
        exp_alerts: []

  - name: participant_lost_commits that is recovered after half an hour
    interval: 15s
    input_series:
      - series: 'assent_alarms_total{instance="coordinator:4100",job="assent-coordinator",code="participant_lost_commits"}'
        values: '0x8 1x140'
      - series: 'assent_unrecovered_databases{instance="coordinator:4100",job="assent-coordinator",code="participant_lost_commits"}'
        values: '0x8 1x110 0x30'
    alert_rule_test:
      - eval_time: 25m
        alertname: AssentParticipantLostCommits
        exp_alerts:
          - exp_labels: { instance: 'coordinator:4100', job: 'assent-coordinator', code: 'participant_lost_commits', severity: 'critical' }
            exp_annotations:
              summary: 'The database of a service has lost commits: run "assent recover"'
              runbook: docs/alerts.md#assentparticipantlostcommits
              console: /
      - eval_time: 35m
        alertname: AssentParticipantLostCommits
        exp_alerts: []

  - name: a certificate with ten days left, which is then renewed
    interval: 1m
    input_series:
      - series: 'assent_certificate_expiry_timestamp_seconds{instance="coordinator:4100",job="assent-coordinator",use="server"}'
        values: '864000x10 7776000x10'
    alert_rule_test:
      - eval_time: 8m
        alertname: AssentCertificateExpiring
        exp_alerts:
          - exp_labels: { instance: 'coordinator:4100', job: 'assent-coordinator', use: 'server', severity: 'warning' }
            exp_annotations:
              summary: 'The server certificate of coordinator:4100 expires within 14 days, or has expired'
              runbook: docs/alerts.md#assentcertificateexpiring
              console: /
      - eval_time: 15m
        alertname: AssentCertificateExpiring
        exp_alerts: []

  - name: an overloaded event loop
    interval: 15s
    input_series:
      - series: 'nodejs_eventloop_lag_p99_seconds{instance="coordinator:4100",job="assent-coordinator"}'
        values: '0.4x60'
    alert_rule_test:
      - eval_time: 4m
        alertname: AssentEventLoopSlow
        exp_alerts: []
      - eval_time: 8m
        alertname: AssentEventLoopSlow
        exp_alerts:
          - exp_labels: { instance: 'coordinator:4100', job: 'assent-coordinator', severity: 'warning' }
            exp_annotations:
              summary: 'Event loop of coordinator:4100 is overloaded'
              runbook: docs/alerts.md#assenteventloopslow
              console: /

  - name: parked branches
    interval: 15s
    external_labels: { assent_console: 'https://assent.internal/console' }
    input_series:
      - series: 'assent_attention{instance="coordinator:4100",job="assent-coordinator",kind="parked",participant="payment"}'
        values: '0 2x30'
      - series: 'assent_attention{instance="coordinator:4100",job="assent-coordinator",kind="retrying",participant="inventory"}'
        values: '7x30'
    alert_rule_test:
      - eval_time: 1m
        alertname: AssentParked
        exp_alerts: []
      - eval_time: 3m
        alertname: AssentParked
        exp_alerts:
          - exp_labels: { participant: 'payment', severity: 'critical' }
            exp_annotations:
              summary: 'Parked branches of payment: 2'
              runbook: docs/alerts.md#assentparked
              console: https://assent.internal/console/transactions?attention=parked&participant=payment

  - name: a transaction that ended mixed
    interval: 15s
    input_series:
      - series: 'assent_transactions_mixed_total{instance="coordinator:4100",job="assent-coordinator",pattern="tcc"}'
        values: '0x8 1x30'
    alert_rule_test:
      - eval_time: 1m
        alertname: AssentMixed
        exp_alerts: []
      - eval_time: 5m
        alertname: AssentMixed
        exp_alerts:
          - exp_labels: { pattern: 'tcc', severity: 'critical' }
            exp_annotations:
              summary: 'A tcc transaction ended mixed: a branch does not match the decision'
              runbook: docs/alerts.md#assentmixed
              console: /transactions?attention=mixed

  - name: an old unfinished transaction
    interval: 15s
    input_series:
      - series: 'assent_oldest_working_age_seconds{instance="coordinator:4100",job="assent-coordinator"}'
        values: '1000x60'
    alert_rule_test:
      - eval_time: 4m
        alertname: AssentOldestUnfinished
        exp_alerts: []
      - eval_time: 8m
        alertname: AssentOldestUnfinished
        exp_alerts:
          - exp_labels: { severity: 'warning' }
            exp_annotations:
              summary: 'The oldest unfinished transaction is 16m 40s old'
              runbook: docs/alerts.md#assentoldestunfinished
              console: /transactions?view=running&order=oldest

  - name: a slow phase
    interval: 15s
    input_series:
      - series: 'assent_transaction_phase_work_seconds_bucket{instance="coordinator:4100",job="assent-coordinator",pattern="saga",phase="forward",le="5"}'
        values: '0+90x60'
      - series: 'assent_transaction_phase_work_seconds_bucket{instance="coordinator:4100",job="assent-coordinator",pattern="saga",phase="forward",le="10"}'
        values: '0+100x60'
      - series: 'assent_transaction_phase_work_seconds_bucket{instance="coordinator:4100",job="assent-coordinator",pattern="saga",phase="forward",le="+Inf"}'
        values: '0+100x60'
    alert_rule_test:
      - eval_time: 3m
        alertname: AssentPhaseSlow
        exp_alerts: []
      - eval_time: 12m
        alertname: AssentPhaseSlow
        exp_alerts:
          - exp_labels: { pattern: 'saga', phase: 'forward', severity: 'warning' }
            exp_annotations:
              summary: 'P99 of phase forward of saga transactions is 9.5s'
              runbook: docs/alerts.md#assentphaseslow
              console: /

  - name: a flow whose aborts by deadlines rise and fall, beside one with many rejections and few errors
    interval: 1m
    input_series:
      - series: 'assent_flow_aborts_total{instance="coordinator:4100",job="assent-coordinator",flow="checkout",cause="deadline"}'
        values: '0x20 20+20x19 400x20'
      - series: 'assent_flow_finished_total{instance="coordinator:4100",job="assent-coordinator",flow="checkout",outcome="aborted"}'
        values: '0x20 20+20x19 400x20'
      - series: 'assent_flow_finished_total{instance="coordinator:4100",job="assent-coordinator",flow="checkout",outcome="committed"}'
        values: '0+80x60'
      - series: 'assent_flow_aborts_total{instance="coordinator:4100",job="assent-coordinator",flow="refund",cause="rejection"}'
        values: '0+40x60'
      - series: 'assent_flow_aborts_total{instance="coordinator:4100",job="assent-coordinator",flow="refund",cause="operator"}'
        values: '0+9x60'
      - series: 'assent_flow_aborts_total{instance="coordinator:4100",job="assent-coordinator",flow="refund",cause="error"}'
        values: '0+1x60'
      - series: 'assent_flow_finished_total{instance="coordinator:4100",job="assent-coordinator",flow="refund",outcome="aborted"}'
        values: '0+50x60'
      - series: 'assent_flow_finished_total{instance="coordinator:4100",job="assent-coordinator",flow="refund",outcome="committed"}'
        values: '0+50x60'
    alert_rule_test:
      - eval_time: 20m
        alertname: AssentFlowAborting
        exp_alerts: []
      - eval_time: 35m
        alertname: AssentFlowAborting
        exp_alerts:
          - exp_labels: { flow: 'checkout', severity: 'warning' }
            exp_annotations:
              summary: '20% of the transactions named checkout abort because of errors or deadlines'
              runbook: docs/alerts.md#assentflowaborting
              console: /
      - eval_time: 55m
        alertname: AssentFlowAborting
        exp_alerts: []

  - name: the first aborts of a flow, before its first scrape
    interval: 1m
    input_series:
      - series: 'assent_flow_aborts_total{instance="coordinator:4100",job="assent-coordinator",flow="refund",cause="error"}'
        values: '_x20 3x20'
      - series: 'assent_flow_finished_total{instance="coordinator:4100",job="assent-coordinator",flow="refund",outcome="aborted"}'
        values: '_x20 3x20'
    alert_rule_test:
      - eval_time: 19m
        alertname: AssentFlowAborting
        exp_alerts: []
      - eval_time: 23m
        alertname: AssentFlowAborting
        exp_alerts:
          - exp_labels: { flow: 'refund', severity: 'warning' }
            exp_annotations:
              summary: '100% of the transactions named refund abort because of errors or deadlines'
              runbook: docs/alerts.md#assentflowaborting
              console: /
      - eval_time: 35m
        alertname: AssentFlowAborting
        exp_alerts: []

  - name: aborts that bring the counter of a restarted node back to its previous value
    interval: 1m
    input_series:
      - series: 'assent_flow_aborts_total{instance="coordinator:4100",job="assent-coordinator",flow="refund",cause="error"}'
        values: '3x40'
      - series: 'assent_flow_finished_total{instance="coordinator:4100",job="assent-coordinator",flow="refund",outcome="aborted"}'
        values: '3x40'
      - series: 'process_start_time_seconds{instance="coordinator:4100",job="assent-coordinator"}'
        values: '0x19 1190x20'
    alert_rule_test:
      - eval_time: 19m
        alertname: AssentFlowAborting
        exp_alerts: []
      - eval_time: 23m
        alertname: AssentFlowAborting
        exp_alerts:
          - exp_labels: { flow: 'refund', severity: 'warning' }
            exp_annotations:
              summary: '100% of the transactions named refund abort because of errors or deadlines'
              runbook: docs/alerts.md#assentflowaborting
              console: /

  - name: time in sleeps, waits, locks and pauses
    interval: 1m
    input_series:
      - series: 'assent_transaction_phase_duration_seconds_bucket{instance="coordinator:4100",job="assent-coordinator",pattern="saga",phase="forward",outcome="committed",le="5"}'
        values: '0x20'
      - series: 'assent_transaction_phase_duration_seconds_bucket{instance="coordinator:4100",job="assent-coordinator",pattern="saga",phase="forward",outcome="committed",le="10"}'
        values: '0+100x20'
      - series: 'assent_transaction_phase_duration_seconds_bucket{instance="coordinator:4100",job="assent-coordinator",pattern="saga",phase="forward",outcome="committed",le="+Inf"}'
        values: '0+100x20'
      - series: 'assent_transaction_phase_work_seconds_bucket{instance="coordinator:4100",job="assent-coordinator",pattern="saga",phase="forward",le="5"}'
        values: '0+100x20'
      - series: 'assent_transaction_phase_work_seconds_bucket{instance="coordinator:4100",job="assent-coordinator",pattern="saga",phase="forward",le="10"}'
        values: '0+100x20'
      - series: 'assent_transaction_phase_work_seconds_bucket{instance="coordinator:4100",job="assent-coordinator",pattern="saga",phase="forward",le="+Inf"}'
        values: '0+100x20'
      - series: 'assent_transaction_phase_work_seconds_count{instance="coordinator:4100",job="assent-coordinator",pattern="saga",phase="forward"}'
        values: '0+100x20'
      - series: 'assent_oldest_unfinished_age_seconds{instance="coordinator:4100",job="assent-coordinator"}'
        values: '3600+60x20'
      - series: 'assent_oldest_working_age_seconds{instance="coordinator:4100",job="assent-coordinator"}'
        values: '1x20'
    alert_rule_test:
      - eval_time: 15m
        alertname: AssentPhaseSlow
        exp_alerts: []
      - eval_time: 15m
        alertname: AssentOldestUnfinished
        exp_alerts: []

  - name: transactions that are slow or stuck without waiting
    interval: 1m
    input_series:
      - series: 'assent_transaction_phase_work_seconds_bucket{instance="coordinator:4100",job="assent-coordinator",pattern="saga",phase="forward",le="5"}'
        values: '0+90x20'
      - series: 'assent_transaction_phase_work_seconds_bucket{instance="coordinator:4100",job="assent-coordinator",pattern="saga",phase="forward",le="10"}'
        values: '0+100x20'
      - series: 'assent_transaction_phase_work_seconds_bucket{instance="coordinator:4100",job="assent-coordinator",pattern="saga",phase="forward",le="+Inf"}'
        values: '0+100x20'
      - series: 'assent_oldest_working_age_seconds{instance="coordinator:4100",job="assent-coordinator"}'
        values: '1000x20'
    alert_rule_test:
      - eval_time: 15m
        alertname: AssentPhaseSlow
        exp_alerts:
          - exp_labels: { pattern: 'saga', phase: 'forward', severity: 'warning' }
            exp_annotations:
              summary: 'P99 of phase forward of saga transactions is 9.5s'
              runbook: docs/alerts.md#assentphaseslow
              console: /
      - eval_time: 15m
        alertname: AssentOldestUnfinished
        exp_alerts:
          - exp_labels: { severity: 'warning' }
            exp_annotations:
              summary: 'The oldest unfinished transaction is 16m 40s old'
              runbook: docs/alerts.md#assentoldestunfinished
              console: /transactions?view=running&order=oldest

  - name: failing calls
    interval: 15s
    input_series:
      - series: 'assent_branch_call_duration_seconds_count{instance="coordinator:4100",job="assent-coordinator",participant="payment",op="try",outcome="unknown"}'
        values: '0+10x60'
      - series: 'assent_branch_call_duration_seconds_count{instance="coordinator:4100",job="assent-coordinator",participant="payment",op="try",outcome="succeeded"}'
        values: '0+90x60'
      - series: 'assent_branch_call_duration_seconds_count{instance="coordinator:4100",job="assent-coordinator",participant="inventory",op="try",outcome="succeeded"}'
        values: '0+90x60'
    alert_rule_test:
      - eval_time: 1m
        alertname: AssentParticipantFailing
        exp_alerts: []
      - eval_time: 8m
        alertname: AssentParticipantFailing
        exp_alerts:
          - exp_labels: { participant: 'payment', severity: 'warning' }
            exp_annotations:
              summary: '10% of calls to payment fail'
              runbook: docs/alerts.md#assentparticipantfailing
              console: /participants/payment

  - name: slow calls
    interval: 15s
    input_series:
      - series: 'assent_branch_call_duration_seconds_bucket{instance="coordinator:4100",job="assent-coordinator",participant="payment",op="confirm",outcome="succeeded",le="1"}'
        values: '0+90x60'
      - series: 'assent_branch_call_duration_seconds_bucket{instance="coordinator:4100",job="assent-coordinator",participant="payment",op="confirm",outcome="succeeded",le="2.5"}'
        values: '0+100x60'
      - series: 'assent_branch_call_duration_seconds_bucket{instance="coordinator:4100",job="assent-coordinator",participant="payment",op="confirm",outcome="succeeded",le="+Inf"}'
        values: '0+100x60'
    alert_rule_test:
      - eval_time: 3m
        alertname: AssentParticipantSlow
        exp_alerts: []
      - eval_time: 12m
        alertname: AssentParticipantSlow
        exp_alerts:
          - exp_labels: { op: 'confirm', participant: 'payment', severity: 'warning' }
            exp_annotations:
              summary: 'P99 of confirm calls to payment is 2.35s'
              runbook: docs/alerts.md#assentparticipantslow
              console: /participants/payment

  - name: queued calls
    interval: 15s
    input_series:
      - series: 'assent_participant_calls_queued{instance="coordinator:4100",job="assent-coordinator",participant="payment"}'
        values: '5000x30'
    alert_rule_test:
      - eval_time: 1m
        alertname: AssentCallsQueued
        exp_alerts: []
      - eval_time: 4m
        alertname: AssentCallsQueued
        exp_alerts:
          - exp_labels: { participant: 'payment', severity: 'warning' }
            exp_annotations:
              summary: 'Queued calls to payment: 5000'
              runbook: docs/alerts.md#assentcallsqueued
              console: /participants/payment

  - name: an unavailable database
    interval: 15s
    input_series:
      - series: 'assent_node_state{instance="coordinator:4100",job="assent-coordinator",state="store_unavailable"}'
        values: '0 1x30'
    alert_rule_test:
      - eval_time: 15s
        alertname: AssentStoreUnavailable
        exp_alerts: []
      - eval_time: 1m
        alertname: AssentStoreUnavailable
        exp_alerts:
          - exp_labels: { instance: 'coordinator:4100', job: 'assent-coordinator', state: 'store_unavailable', severity: 'critical' }
            exp_annotations:
              summary: 'coordinator:4100 cannot reach its database'
              runbook: docs/alerts.md#assentstoreunavailable
              console: /

  - name: slow group commits
    interval: 15s
    input_series:
      - series: 'assent_flush_duration_seconds_bucket{instance="coordinator:4100",job="assent-coordinator",le="0.25"}'
        values: '0+90x60'
      - series: 'assent_flush_duration_seconds_bucket{instance="coordinator:4100",job="assent-coordinator",le="0.5"}'
        values: '0+100x60'
      - series: 'assent_flush_duration_seconds_bucket{instance="coordinator:4100",job="assent-coordinator",le="+Inf"}'
        values: '0+100x60'
    alert_rule_test:
      - eval_time: 3m
        alertname: AssentFlushSlow
        exp_alerts: []
      - eval_time: 12m
        alertname: AssentFlushSlow
        exp_alerts:
          - exp_labels: { instance: 'coordinator:4100', severity: 'warning' }
            exp_annotations:
              summary: 'P99 of group commits on coordinator:4100 is 475ms'
              runbook: docs/alerts.md#assentflushslow
              console: /

  - name: rows that wait for a group commit
    interval: 15s
    input_series:
      - series: 'assent_flush_queue_rows{instance="coordinator:4100",job="assent-coordinator"}'
        values: '8000x30'
    alert_rule_test:
      - eval_time: 45s
        alertname: AssentFlushQueue
        exp_alerts: []
      - eval_time: 3m
        alertname: AssentFlushQueue
        exp_alerts:
          - exp_labels: { instance: 'coordinator:4100', job: 'assent-coordinator', severity: 'warning' }
            exp_annotations:
              summary: 'Rows waiting for a group commit on coordinator:4100: 8000'
              runbook: docs/alerts.md#assentflushqueue
              console: /

  - name: overdue reservations
    interval: 15s
    input_series:
      - series: 'shop_reservations_overdue{instance="inventory:4102",job="assent-shop",service="inventory"}'
        values: '101x60'
      # Two instances that share a database.
      - series: 'shop_reservations_overdue{instance="payment:4103",job="assent-shop",service="payment"}'
        values: '100x60'
      - series: 'shop_reservations_overdue{instance="payment-2:4103",job="assent-shop",service="payment"}'
        values: '100x60'
    alert_rule_test:
      - eval_time: 4m
        alertname: ShopReservationsOverdue
        exp_alerts: []
      - eval_time: 8m
        alertname: ShopReservationsOverdue
        exp_alerts:
          - exp_labels: { service: 'inventory', severity: 'warning' }
            exp_annotations:
              summary: 'Reservations of inventory older than two hours: 101'
              runbook: docs/alerts.md#shopreservationsoverdue

  - name: books that do not balance
    interval: 15s
    input_series:
      - series: 'shop_ledger_drift{instance="payment:4103",job="assent-shop",service="payment",book="accounts"}'
        values: '0 -100x30'
      - series: 'shop_ledger_drift{instance="payment:4103",job="assent-shop",service="payment",book="entries"}'
        values: '0x30'
    alert_rule_test:
      - eval_time: 1m
        alertname: ShopLedgerDrift
        exp_alerts: []
      - eval_time: 3m
        alertname: ShopLedgerDrift
        exp_alerts:
          - exp_labels: { instance: 'payment:4103', job: 'assent-shop', service: 'payment', book: 'accounts', severity: 'critical' }
            exp_annotations:
              summary: 'Ledger drift in the accounts of payment: -100'
              runbook: docs/alerts.md#shopledgerdrift

  - name: a circuit breaker that stays open
    interval: 15s
    input_series:
      - series: 'assent_breaker_state{instance="coordinator:4100",job="assent-coordinator",participant="payment",state="open"}'
        values: '0 1x30'
      - series: 'assent_breaker_state{instance="coordinator:4100",job="assent-coordinator",participant="inventory",state="open"}'
        values: '0x30'
    alert_rule_test:
      - eval_time: 1m
        alertname: AssentBreakerOpen
        exp_alerts: []
      - eval_time: 3m
        alertname: AssentBreakerOpen
        exp_alerts:
          - exp_labels: { participant: 'payment', severity: 'warning' }
            exp_annotations:
              summary: 'Circuit breaker of payment is open'
              runbook: docs/alerts.md#assentbreakeropen
              console: /participants/payment

  - name: a circuit breaker that is half open without calls to probe with
    interval: 15s
    input_series:
      - series: 'assent_breaker_state{instance="coordinator:4100",job="assent-coordinator",participant="payment",state="half_open"}'
        values: '0 1x80'
      - series: 'assent_breaker_idle_seconds{instance="coordinator:4100",job="assent-coordinator",participant="payment"}'
        values: '0 0+15x80'
    alert_rule_test:
      - eval_time: 5m
        alertname: AssentBreakerOpen
        exp_alerts:
          - exp_labels: { participant: 'payment', severity: 'warning' }
            exp_annotations:
              summary: 'Circuit breaker of payment is open'
              runbook: docs/alerts.md#assentbreakeropen
              console: /participants/payment
      - eval_time: 11m
        alertname: AssentBreakerOpen
        exp_alerts: []

  - name: expired records that are not deleted
    interval: 1m
    input_series:
      - series: 'assent_purge_lag_seconds{instance="coordinator:4100",job="assent-coordinator",what="deleted"}'
        values: '3600 14400x8'
      - series: 'assent_service_purge_lag_seconds{service="order",what="barrier"}'
        values: '3600 172800x8'
    alert_rule_test:
      - eval_time: 5m
        alertname: AssentPurgeBehind
        exp_alerts: []
      - eval_time: 7m
        alertname: AssentPurgeBehind
        exp_alerts:
          - exp_labels: { severity: 'warning' }
            exp_annotations:
              summary: 'The cleanup of expired transactions is 4h 0m 0s behind'
              runbook: docs/alerts.md#assentpurgebehind
              console: /settings
      - eval_time: 5m
        alertname: AssentServicePurgeBehind
        exp_alerts: []
      - eval_time: 7m
        alertname: AssentServicePurgeBehind
        exp_alerts:
          - exp_labels: { severity: 'warning', service: 'order', what: 'barrier' }
            exp_annotations:
              summary: 'The cleanup of the barrier of order is 2d 0h 0m 0s behind'
              runbook: docs/alerts.md#assentservicepurgebehind

  - name: events that are not published
    interval: 15s
    input_series:
      - series: 'assent_outbox_oldest_age_seconds{instance="coordinator:4100",job="assent-coordinator"}'
        values: '0 6x30'
    alert_rule_test:
      - eval_time: 30s
        alertname: AssentEventsLate
        exp_alerts: []
      - eval_time: 2m
        alertname: AssentEventsLate
        exp_alerts:
          - exp_labels: { severity: 'warning' }
            exp_annotations:
              summary: 'Events are published 6s late'
              runbook: docs/alerts.md#assenteventslate
              console: /

  - name: events rejected by the broker
    interval: 15s
    input_series:
      - series: 'assent_outbox_set_aside_rows{instance="coordinator:4100",job="assent-coordinator"}'
        values: '0 0 3x30'
      - series: 'assent_outbox_set_aside_rows{instance="coordinator-2:4100",job="assent-coordinator"}'
        values: '0 0 3x30'
    alert_rule_test:
      - eval_time: 75s
        alertname: AssentEventsRefused
        exp_alerts: []
      - eval_time: 3m
        alertname: AssentEventsRefused
        exp_alerts:
          - exp_labels: { severity: 'warning' }
            exp_annotations:
              summary: 'Events rejected by NATS, or held back behind a rejected one: 3'
              runbook: docs/alerts.md#assenteventsrefused
              console: /

  - name: a lagging consumer
    interval: 15s
    input_series:
      - series: 'assent_consumer_lag_seconds{instance="order:4101",job="assent-shop",service="order",consumer="order-outcomes"}'
        values: '0 6x30'
    alert_rule_test:
      - eval_time: 30s
        alertname: AssentConsumerLag
        exp_alerts: []
      - eval_time: 2m
        alertname: AssentConsumerLag
        exp_alerts:
          - exp_labels: { service: 'order', consumer: 'order-outcomes', severity: 'warning' }
            exp_annotations:
              summary: 'Consumer order-outcomes of order is 6s behind'
              runbook: docs/alerts.md#assentconsumerlag

  - name: a dead letter
    interval: 15s
    input_series:
      - series: 'assent_consumer_dead_letters{instance="order:4101",job="assent-shop",service="order",consumer="order-outcomes"}'
        values: '0 1x30'
    alert_rule_test:
      - eval_time: 1m
        alertname: AssentDeadLetters
        exp_alerts: []
      - eval_time: 2m
        alertname: AssentDeadLetters
        exp_alerts:
          - exp_labels: { service: 'order', consumer: 'order-outcomes', severity: 'warning' }
            exp_annotations:
              summary: 'Dead letters of consumer order-outcomes of order: 1'
              runbook: docs/alerts.md#assentdeadletters

  - name: an outbox that cannot be sent
    interval: 15s
    input_series:
      - series: 'assent_service_outbox_oldest_age_seconds{instance="order:4101",job="assent-shop",service="order"}'
        values: '0 15x30'
    alert_rule_test:
      - eval_time: 30s
        alertname: AssentServiceOutboxLate
        exp_alerts: []
      - eval_time: 2m
        alertname: AssentServiceOutboxLate
        exp_alerts:
          - exp_labels: { service: 'order', severity: 'critical' }
            exp_annotations:
              summary: 'Messages wait in the outbox of order for 15s'
              runbook: docs/alerts.md#assentserviceoutboxlate

  - name: a failed message in an outbox
    interval: 15s
    input_series:
      - series: 'assent_service_outbox_rows{instance="order:4101",job="assent-shop",service="order",state="failed"}'
        values: '0 1x30'
    alert_rule_test:
      - eval_time: 1m
        alertname: AssentServiceOutboxFailed
        exp_alerts: []
      - eval_time: 2m
        alertname: AssentServiceOutboxFailed
        exp_alerts:
          - exp_labels: { service: 'order', severity: 'warning' }
            exp_annotations:
              summary: 'Failed messages in the outbox of order: 1'
              runbook: docs/alerts.md#assentserviceoutboxfailed

  - name: prepared XA branches
    interval: 10s
    input_series:
      - series: 'assent_xa_orphans{participant="bank", instance="bank:1"}'
        values: '0x3 1x10'
      - series: 'assent_xa_oldest_seconds{participant="bank", instance="bank:1"}'
        values: '0+10x10'
    alert_rule_test:
      - eval_time: 20s
        alertname: AssentXaOrphan
        exp_alerts: []
      - eval_time: 1m
        alertname: AssentXaOrphan
        exp_alerts:
          - exp_labels: { participant: 'bank', severity: 'critical' }
            exp_annotations:
              summary: 'Prepared XA branches of bank that only an operator can end: 1'
              runbook: docs/alerts.md#assentxaorphan
              console: /participants/bank
      - eval_time: 30s
        alertname: AssentXaHeld
        exp_alerts: []
      - eval_time: 1m
        alertname: AssentXaHeld
        exp_alerts:
          - exp_labels: { participant: 'bank', severity: 'warning' }
            exp_annotations:
              summary: 'An XA branch of bank has kept its rows locked for 1m 0s'
              runbook: docs/alerts.md#assentxaheld
              console: /participants/bank

  - name: a lost confirmation
    interval: 1m
    input_series:
      - series: 'assent_reconciliation_findings{instance="a:4100",participant="inventory",class="unconfirmed"}'
        values: '1x30'
      - series: 'assent_reconciliation_findings{instance="b:4100",participant="inventory",class="unconfirmed"}'
        values: '1x30'
      - series: 'assent_reconciliation_differing_ratio{instance="a:4100",participant="inventory"}'
        values: '0x30'
    alert_rule_test:
      - eval_time: 5m
        alertname: AssentDifferences
        exp_alerts: []
      - eval_time: 15m
        alertname: AssentDifferences
        exp_alerts:
          - exp_labels: { participant: 'inventory', class: 'unconfirmed', severity: 'warning' }
            exp_annotations:
              summary: 'Open findings of the class unconfirmed at inventory: 1'
              runbook: docs/alerts.md#assentdifferences
              console: /participants/inventory
      - eval_time: 15m
        alertname: AssentManyDifferences
        exp_alerts: []

  - name: a restored database
    interval: 1m
    input_series:
      - series: 'assent_reconciliation_differing_ratio{instance="a:4100",participant="inventory"}'
        values: '0 0.001 0.001 0.002x20'
      - series: 'assent_reconciliation_differing_ratio{instance="b:4100",participant="inventory"}'
        values: '0 0.001 0.001 0.002x20'
    alert_rule_test:
      - eval_time: 2m
        alertname: AssentManyDifferences
        exp_alerts: []
      - eval_time: 10m
        alertname: AssentManyDifferences
        exp_alerts:
          - exp_labels: { participant: 'inventory', severity: 'critical' }
            exp_annotations:
              summary: '0.2% of the branches of inventory differ'
              runbook: docs/alerts.md#assentmanydifferences
              console: /participants/inventory

  # The age grows by an hour each minute, because promtool would otherwise evaluate all rules for more than a day.
  - name: a participant that is not reconciled
    interval: 1m
    input_series:
      - series: 'assent_reconciliation_age_seconds{instance="a:4100",participant="payment"}'
        values: '0+3600x30'
      - series: 'assent_invariant_violations{instance="a:4100",participant="payment"}'
        values: '0x5 2x25'
    alert_rule_test:
      - eval_time: 25m
        alertname: AssentReconciliationLate
        exp_alerts: []
      - eval_time: 27m
        alertname: AssentReconciliationLate
        exp_alerts:
          - exp_labels: { participant: 'payment', severity: 'warning' }
            exp_annotations:
              summary: 'payment was last reconciled 1d 3h 0m 0s ago'
              runbook: docs/alerts.md#assentreconciliationlate
              console: /participants/payment
      - eval_time: 2m
        alertname: AssentInvariantViolated
        exp_alerts: []
      - eval_time: 7m
        alertname: AssentInvariantViolated
        exp_alerts:
          - exp_labels: { participant: 'payment', severity: 'critical' }
            exp_annotations:
              summary: 'Violated invariants of payment: 2'
              runbook: docs/alerts.md#assentinvariantviolated
              console: /participants/payment

  - name: events before the first scrape of a new node
    interval: 1m
    input_series:
      - series: 'assent_alarms_total{instance="coordinator:4100",job="assent-coordinator",code="node_declared_dead"}'
        values: '_x20 1x40'
      - series: 'assent_alarms_total{instance="coordinator:4100",job="assent-coordinator",code="unreadable_row"}'
        values: '_x20 1x40'
      - series: 'assent_transactions_mixed_total{instance="coordinator:4100",job="assent-coordinator",pattern="tcc"}'
        values: '_x20 1x40'
    alert_rule_test:
      - eval_time: 22m
        alertname: AssentNodeDeclaredDead
        exp_alerts:
          - exp_labels: { instance: 'coordinator:4100', job: 'assent-coordinator', code: 'node_declared_dead', severity: 'warning' }
            exp_annotations:
              summary: 'coordinator:4100 declared another coordinator dead and is taking over its transactions'
              runbook: docs/alerts.md#assentnodedeclareddead
              console: /
      - eval_time: 22m
        alertname: AssentIntegrityAlarm
        exp_alerts:
          - exp_labels: { instance: 'coordinator:4100', job: 'assent-coordinator', code: 'unreadable_row', severity: 'critical' }
            exp_annotations:
              summary: 'Integrity alarm on coordinator:4100: unreadable_row'
              runbook: docs/alerts.md#assentintegrityalarm
              console: /
      - eval_time: 22m
        alertname: AssentMixed
        exp_alerts:
          - exp_labels: { pattern: 'tcc', severity: 'critical' }
            exp_annotations:
              summary: 'A tcc transaction ended mixed: a branch does not match the decision'
              runbook: docs/alerts.md#assentmixed
              console: /transactions?attention=mixed
      - { eval_time: 40m, alertname: AssentNodeDeclaredDead, exp_alerts: [] }
      - { eval_time: 40m, alertname: AssentIntegrityAlarm, exp_alerts: [] }
      - { eval_time: 40m, alertname: AssentMixed, exp_alerts: [] }

  - name: the same events again before the first scrape after a restart
    interval: 1m
    input_series:
      - series: 'assent_alarms_total{instance="coordinator:4100",job="assent-coordinator",code="node_declared_dead"}'
        values: '1x60'
      - series: 'assent_alarms_total{instance="coordinator:4100",job="assent-coordinator",code="unreadable_row"}'
        values: '1x60'
      - series: 'assent_transactions_mixed_total{instance="coordinator:4100",job="assent-coordinator",pattern="tcc"}'
        values: '1x60'
      - series: 'process_start_time_seconds{instance="coordinator:4100",job="assent-coordinator"}'
        values: '0x29 1790x30'
    alert_rule_test:
      - { eval_time: 28m, alertname: AssentNodeDeclaredDead, exp_alerts: [] }
      - { eval_time: 28m, alertname: AssentIntegrityAlarm, exp_alerts: [] }
      - { eval_time: 28m, alertname: AssentMixed, exp_alerts: [] }
      - eval_time: 32m
        alertname: AssentNodeDeclaredDead
        exp_alerts:
          - exp_labels: { instance: 'coordinator:4100', job: 'assent-coordinator', code: 'node_declared_dead', severity: 'warning' }
            exp_annotations:
              summary: 'coordinator:4100 declared another coordinator dead and is taking over its transactions'
              runbook: docs/alerts.md#assentnodedeclareddead
              console: /
      - eval_time: 32m
        alertname: AssentIntegrityAlarm
        exp_alerts:
          - exp_labels: { instance: 'coordinator:4100', job: 'assent-coordinator', code: 'unreadable_row', severity: 'critical' }
            exp_annotations:
              summary: 'Integrity alarm on coordinator:4100: unreadable_row'
              runbook: docs/alerts.md#assentintegrityalarm
              console: /
      - eval_time: 32m
        alertname: AssentMixed
        exp_alerts:
          - exp_labels: { pattern: 'tcc', severity: 'critical' }
            exp_annotations:
              summary: 'A tcc transaction ended mixed: a branch does not match the decision'
              runbook: docs/alerts.md#assentmixed
              console: /transactions?attention=mixed
      - { eval_time: 50m, alertname: AssentNodeDeclaredDead, exp_alerts: [] }
      - { eval_time: 50m, alertname: AssentIntegrityAlarm, exp_alerts: [] }
      - { eval_time: 50m, alertname: AssentMixed, exp_alerts: [] }

  - name: old events after a gap in the scrapes
    interval: 1m
    input_series:
      - series: 'assent_alarms_total{instance="coordinator:4100",job="assent-coordinator",code="node_declared_dead"}'
        values: '1x20 _x20 1x20'
      - series: 'assent_alarms_total{instance="coordinator:4100",job="assent-coordinator",code="unreadable_row"}'
        values: '1x20 _x20 1x20'
      - series: 'assent_transactions_mixed_total{instance="coordinator:4100",job="assent-coordinator",pattern="tcc"}'
        values: '1x20 _x20 1x20'
      - series: 'process_start_time_seconds{instance="coordinator:4100",job="assent-coordinator"}'
        values: '0x20 _x20 0x20'
    alert_rule_test:
      - { eval_time: 45m, alertname: AssentNodeDeclaredDead, exp_alerts: [] }
      - { eval_time: 45m, alertname: AssentIntegrityAlarm, exp_alerts: [] }
      - { eval_time: 45m, alertname: AssentMixed, exp_alerts: [] }

  - name: a short burst of refusals, and later an overloaded participant
    interval: 15s
    input_series:
      - series: 'assent_transactions_refused_total{instance="coordinator:4100",job="assent-coordinator"}'
        values: '0x3 90x36 90+90x40'
      - series: 'assent_participant_refused_transactions_total{instance="coordinator:4100",job="assent-coordinator",participant="pay"}'
        values: '0x3 90x36 90+90x40'
      - series: 'assent_transactions_started_total{instance="coordinator:4100",job="assent-coordinator",pattern="saga"}'
        values: '0+30x82'
    alert_rule_test:
      - { eval_time: 4m, alertname: AssentTransactionsRefused, exp_alerts: [] }
      - { eval_time: 4m, alertname: AssentParticipantOverloaded, exp_alerts: [] }
      - eval_time: 15m
        alertname: AssentTransactionsRefused
        exp_alerts:
          - exp_labels: { severity: 'critical' }
            exp_annotations:
              summary: '75% of new transactions are refused because of an overload'
              runbook: docs/alerts.md#assenttransactionsrefused
              console: /
      - eval_time: 15m
        alertname: AssentParticipantOverloaded
        exp_alerts:
          - exp_labels: { participant: 'pay', severity: 'warning' }
            exp_annotations:
              summary: 'New transactions are refused because pay is overloaded'
              runbook: docs/alerts.md#assentparticipantoverloaded
              console: /participants/pay

  - name: a problem of the kind flow_failing that the console shows for half a minute, and later for longer
    interval: 15s
    input_series:
      - series: 'assent_problems{kind="flow_failing",severity="critical",flow="checkout"}'
        values: '1 1 0 0 1x56'
      - series: 'assent_problems{kind="flow_failing",severity="warning",flow="mild"}'
        values: '1x60'
    alert_rule_test:
      - eval_time: 75s
        alertname: AssentFlowFailing
        exp_alerts: []
      - eval_time: 90s
        alertname: AssentFlowFailing
        exp_alerts:
          - exp_labels: { flow: 'checkout', severity: 'critical' }
            exp_annotations:
              summary: 'Most of the transactions named checkout abort because of errors or deadlines'
              runbook: docs/alerts.md#assentflowfailing
              console: /

  - name: a problem of the kind failing that the console shows for half a minute, and later for longer
    interval: 15s
    input_series:
      - series: 'assent_problems{kind="failing",severity="critical",participant="payment"}'
        values: '1 1 0 0 1x56'
      - series: 'assent_problems{kind="failing",severity="warning",participant="mild"}'
        values: '1x60'
    alert_rule_test:
      - eval_time: 105s
        alertname: AssentCallsCannotSucceed
        exp_alerts: []
      - eval_time: 120s
        alertname: AssentCallsCannotSucceed
        exp_alerts:
          - exp_labels: { participant: 'payment', severity: 'critical' }
            exp_annotations:
              summary: 'Calls to payment fail in a way that retries do not cure'
              runbook: docs/alerts.md#assentcallscannotsucceed
              console: /

  - name: a problem of the kind retrying that the console shows for half a minute, and later for longer
    interval: 15s
    input_series:
      - series: 'assent_problems{kind="retrying",severity="warning",participant="payment"}'
        values: '1 1 0 0 1x56'
    alert_rule_test:
      - eval_time: 105s
        alertname: AssentCallsKeepFailing
        exp_alerts: []
      - eval_time: 120s
        alertname: AssentCallsKeepFailing
        exp_alerts:
          - exp_labels: { participant: 'payment', severity: 'warning' }
            exp_annotations:
              summary: 'A call to payment keeps failing'
              runbook: docs/alerts.md#assentcallskeepfailing
              console: /

  - name: sagas that pile up at one service for half a minute and later for longer, and a few that wait for another
    interval: 15s
    input_series:
      - series: 'assent_problems{kind="retrying",severity="critical",participant="payment"}'
        values: '1 1 0 0 1x56'
      - series: 'assent_problems{kind="retrying",severity="warning",participant="shipping"}'
        values: '1x60'
    alert_rule_test:
      - eval_time: 105s
        alertname: AssentSagasStalled
        exp_alerts: []
      - eval_time: 120s
        alertname: AssentSagasStalled
        exp_alerts:
          - exp_labels: { participant: 'payment', severity: 'critical' }
            exp_annotations:
              summary: 'Sagas pile up because their calls to payment keep failing'
              runbook: docs/alerts.md#assentsagasstalled
              console: /

  - name: a problem of the kind overloaded that the console shows for half a minute, and later for longer
    interval: 15s
    input_series:
      - series: 'assent_problems{kind="overloaded",severity="critical"}'
        values: '1 1 0 0 1x56'
      - series: 'assent_problems{kind="overloaded",severity="warning"}'
        values: '1x60'
    alert_rule_test:
      - eval_time: 225s
        alertname: AssentOverloaded
        exp_alerts: []
      - eval_time: 240s
        alertname: AssentOverloaded
        exp_alerts:
          - exp_labels: { kind: 'overloaded', severity: 'critical' }
            exp_annotations:
              summary: 'Requests keep being refused because of an overload'
              runbook: docs/alerts.md#assentoverloaded
              console: /

  - name: a problem of the kind breaker_open that the console shows for half a minute, and later for longer
    interval: 15s
    input_series:
      - series: 'assent_problems{kind="breaker_open",severity="critical",participant="payment"}'
        values: '1 1 0 0 1x56'
      - series: 'assent_problems{kind="breaker_open",severity="warning",participant="mild"}'
        values: '1x60'
    alert_rule_test:
      - eval_time: 105s
        alertname: AssentParticipantDown
        exp_alerts: []
      - eval_time: 120s
        alertname: AssentParticipantDown
        exp_alerts:
          - exp_labels: { participant: 'payment', severity: 'critical' }
            exp_annotations:
              summary: 'payment does not respond'
              runbook: docs/alerts.md#assentparticipantdown
              console: /participants/payment

  - name: a problem of the kind findings that the console shows for half a minute, and later for longer
    interval: 15s
    input_series:
      - series: 'assent_problems{kind="findings",severity="critical",participant="payment"}'
        values: '1 1 0 0 1x56'
      - series: 'assent_problems{kind="findings",severity="warning",participant="mild"}'
        values: '1x60'
    alert_rule_test:
      - eval_time: 645s
        alertname: AssentFindingsOpen
        exp_alerts: []
      - eval_time: 660s
        alertname: AssentFindingsOpen
        exp_alerts:
          - exp_labels: { participant: 'payment', severity: 'critical' }
            exp_annotations:
              summary: 'The records of payment differ from those of the coordinator'
              runbook: docs/alerts.md#assentfindingsopen
              console: /participants/payment
