# Alert rules for Prometheus; see docs/monitoring.md. Each cluster needs a job of its own, with "odradek" in its name.
groups:
  - name: odradek-cluster
    rules:
      # With service discovery, a node that is gone is no target, and its `up` is never 0.
      - alert: OdradekNoTargets
        expr: absent(up{job=~".*odradek.*"})
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: 'Prometheus knows no node of Odradek.'
          description: All nodes are gone, or no job has "odradek" in its name.

      # Another cluster silences OdradekNoTargets.
      - alert: OdradekJobGone
        expr: |
          group by (job) (last_over_time(up{job=~".*odradek.*"}[360m]))
          unless group by (job) (up{job=~".*odradek.*"})
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: 'All nodes of {{ $labels.job }} are gone.'
          description: Check that its pods can be scheduled. If the cluster was removed, this alert ends after 6 hours.

      # A pod that is created again has another address, and so another series, but the same node id.
      - record: odradek:node_start_time_seconds
        expr: max by (job, node_id) (odradek_start_time_seconds)

      - alert: OdradekRestarting
        expr: changes(odradek:node_start_time_seconds[30m]) >= 3
        labels: { severity: critical }
        annotations:
          summary: 'Node {{ $labels.node_id }} of {{ $labels.job }} keeps restarting.'
          description: See the end of the log of its former process, and whether it has reached its memory limit.

      - alert: OdradekNodeDown
        expr: up{job=~".*odradek.*"} == 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.instance }} does not answer scrapes.'
          description: Start the node, or check the network between it and Prometheus.

      - alert: OdradekNotReady
        expr: odradek_ready == 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} is not ready.'
          description: GET /ready has the reason. Stop no other node meanwhile.

      - alert: OdradekNoQuorum
        expr: kafka_server_raftmetrics_current_leader{job=~".*odradek.*"} == -1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: 'No controller answers {{ $labels.instance }}.'
          description: A majority of the controllers must run and reach each other.

      # Only the active controller is sure to have current counts.
      - alert: OdradekBrokerFenced
        expr: |
          max by (job) (
            kafka_controller_kafkacontroller_fencedbrokercount{job=~".*odradek.*"}
            and kafka_controller_kafkacontroller_activecontrollercount == 1
          ) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $value }} brokers of {{ $labels.job }} are fenced.'
          description: Start them, or unregister those that are gone for good.

      - alert: OdradekPartitionsOffline
        expr: |
          max by (job) (
            kafka_controller_kafkacontroller_offlinepartitionscount{job=~".*odradek.*"}
            and kafka_controller_kafkacontroller_activecontrollercount == 1
          ) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: '{{ $value }} partitions of {{ $labels.job }} have no leader.'
          description: odradek doctor names the brokers that they wait for.

      - alert: OdradekUnderMinIsr
        expr: sum by (job) (kafka_server_replicamanager_underminisrpartitioncount{job=~".*odradek.*"}) > 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: '{{ $value }} partitions of {{ $labels.job }} refuse writes with acks=all.'
          description: odradek topics describe --under-replicated shows the missing replicas.

      - alert: OdradekUnderReplicated
        expr: sum by (job) (kafka_server_replicamanager_underreplicatedpartitions{job=~".*odradek.*"}) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: '{{ $value }} partitions of {{ $labels.job }} have replicas out of sync.'
          description: Stop no other node until odradek topics describe --under-replicated lists nothing.

      # increase() would miss what happens between the start of a node and its first scrape, here and for damage.
      - alert: OdradekUncleanElection
        expr: |
          max by (job) (
            kafka_controller_controllerstats_uncleanleaderelections_total{job=~".*odradek.*"} > 0
            unless (
              changes(process_start_time_seconds[15m]) == 0
              and kafka_controller_controllerstats_uncleanleaderelections_total
                <= last_over_time(kafka_controller_controllerstats_uncleanleaderelections_total[60m] offset 15m)
            )
          )
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.job }} has elected a leader that may lack committed records.'
          description: Start the other replicas. They set aside the records that the leader lacks.

      - alert: OdradekOverloaded
        expr: kafka_server_kafkarequesthandlerpool_requesthandleravgidle_percent{job=~".*odradek.*"} < 0.3
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} is idle for only {{ $value | humanizePercentage }} of the time.'
          description: A node uses about one core. Add nodes, or let the producers send larger batches.

  - name: odradek-disks
    rules:
      - alert: OdradekDiskLow
        expr: (odradek_disk_usable_bytes - odradek_disk_reserve_bytes) / odradek_disk_total_bytes < 0.1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.logDirectory }} on {{ $labels.instance }} has less than 10% left above its reserve.'
          description: Lower a retention, or enlarge the volume.

      # Retention can free a little space between two scrapes of a disk that is still too small.
      - alert: OdradekDiskFull
        expr: max_over_time(odradek_disk_full[5m]) == 1
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.logDirectory }} on {{ $labels.instance }} has refused records for lack of space.'
          description: Delete topics or records, or enlarge the volume. Writes resume by themselves.

      - alert: OdradekSteppedBack
        expr: odradek_broker_stepped_back == 1
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} has handed its partitions to other brokers.'
          description: Its disk is slow or full, or its followers cannot reach it. GET /health has the cause.

      - alert: OdradekLogDirOffline
        expr: kafka_log_logmanager_logdirectoryoffline{job=~".*odradek.*"} == 1
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.logDirectory }} on {{ $labels.instance }} has failed.'
          description: Check the disk, and start the node again.

      - alert: OdradekDamageFound
        expr: |
          odradek_log_damage_found + odradek_log_damage_repaired + odradek_metadata_damage_found > 0
          unless (
            changes(process_start_time_seconds[15m]) == 0
            and odradek_log_damage_found <= last_over_time(odradek_log_damage_found[60m] offset 15m)
            and odradek_log_damage_repaired <= last_over_time(odradek_log_damage_repaired[60m] offset 15m)
            and odradek_metadata_damage_found <= last_over_time(odradek_metadata_damage_found[60m] offset 15m)
          )
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} has found damage on its disk.'
          description: The node repairs it if another copy exists. Run odradek scrub, and check the disk.

      - alert: OdradekDamageRemains
        expr: odradek_log_damaged_ranges + odradek_scrub_damaged_files + odradek_replication_stuck_partitions > 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.instance }} has damage that it cannot repair.'
          description: Start all replicas, delete nothing, and run odradek doctor.

      - alert: OdradekRecordsSetAside
        expr: odradek_set_aside_ranges > 0
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} has cut records that may have been committed.'
          description: odradek doctor names the files. Save what you need before odradek.set.aside.retention.ms ends.

      - alert: OdradekUploadsFail
        expr: |
          rate(kafka_server_brokertopicmetrics_remotecopyerrors_total{job=~".*odradek.*"}[10m]) > 0
          and kafka_server_brokertopicmetrics_remotecopylagsegments > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} keeps failing to upload segments of {{ $labels.topic }} to tiered storage.'
          description: The segments stay on the disk, which can fill up. odradek doctor has the error of the store.

      - alert: OdradekVoterAbstains
        expr: odradek_quorum_abstaining == 1
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.instance }} may have lost metadata, and does not vote.'
          description: Start the other controllers. If most have lost their data, use odradek storage recover.

  - name: odradek-clients
    rules:
      - alert: OdradekLoginsFail
        expr: |
          sum by (job, listener) (
            rate(kafka_server_socket_server_metrics_failed_authentication_total{job=~".*odradek.*"}[5m])
          ) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: 'Logins to the listener {{ $labels.listener }} of {{ $labels.job }} keep failing.'
          description: odradek doctor names the clients.

      # Errors such as NOT_LEADER_OR_FOLLOWER are left out: they are normal steps of the protocol.
      - alert: OdradekRequestsRefused
        expr: |
          sum by (job, request, error) (rate(kafka_network_requestmetrics_errors_total{
            job=~".*odradek.*",
            error=~".*_AUTHORIZATION_FAILED|.*_TOO_LARGE|INVALID_(RECORD|TIMESTAMP)|CORRUPT_MESSAGE|UNKNOWN_SERVER_ERROR"
          }[5m])) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.request }} requests to {{ $labels.job }} keep failing with {{ $labels.error }}.'
          description: odradek doctor names the clients.

      # Transaction markers leave a small lag in a partition that is read to its end.
      - alert: OdradekGroupStuck
        expr: |
          max by (job, consumergroup, topic) (
            last_over_time(kafka_consumergroup_lag{job=~".*odradek.*"}[5m]) > 10
            and changes(kafka_consumergroup_current_offset[5m]) == 0
            and on (job, consumergroup) kafka_consumergroup_members > 0
          )
          unless on (job, consumergroup, topic) last_over_time(odradek_consumergroup_unsubscribed[5m])
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: 'Group {{ $labels.consumergroup }} does not advance in a partition of {{ $labels.topic }}.'
          description: Run odradek doctor, and see the log of the consumer.

      # The high watermark of each partition in which a running group has no commit, although it commits in the topic.
      - record: odradek:uncommitted_partition_end
        expr: |
          group by (job, consumergroup, topic, partition) (kafka_consumergroup_lag{job=~".*odradek.*"} == -1)
          * on (job, topic, partition) group_left
          max by (job, topic, partition) (last_over_time(kafka_topic_partition_current_offset[5m]))

      # Only records that have arrived since count, because the group may have begun at the end.
      - alert: OdradekFirstCommitMissing
        expr: |
          max by (job, consumergroup, topic) (
            odradek:uncommitted_partition_end - min_over_time(odradek:uncommitted_partition_end[360m]) > 10
            and on (job, consumergroup) kafka_consumergroup_members > 0
          )
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: 'Group {{ $labels.consumergroup }} has never committed in a partition of {{ $labels.topic }} that gets records.'
          description: Run odradek doctor, and see the log of the consumer.

      - alert: OdradekLagGrows
        expr: |
          (
            min by (job, consumergroup, topic) (min_over_time(kafka_consumergroup_lag_sum{job=~".*odradek.*"}[5m]))
            or min by (job, consumergroup, topic) (min_over_time(odradek_consumergroup_least_lag[5m]))
          ) > (
            max by (job, consumergroup, topic) (max_over_time(kafka_consumergroup_lag_sum[5m] offset 10m))
            or max by (job, consumergroup, topic) (max_over_time(odradek_consumergroup_least_lag[5m] offset 10m))
          )
          > 1000
          unless on (job, consumergroup, topic) last_over_time(odradek_consumergroup_unsubscribed[5m])
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: 'Group {{ $labels.consumergroup }} keeps falling behind in {{ $labels.topic }}.'
          description: Start or add consumers. If the group no longer reads this topic, delete its offsets there.

      - alert: OdradekLagUnknown
        expr: odradek_metrics_unknown_lag_partitions > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} cannot tell the lag in {{ $value }} partitions.'
          description: Their leaders are missing or slow, or deny this broker DESCRIBE on the topics.

      - alert: OdradekSeriesOmitted
        expr: odradek_metrics_omitted_series > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} leaves out {{ $value }} series of topics or groups.'
          description: Delete unused topics and groups, or raise odradek.metrics.max.series.
