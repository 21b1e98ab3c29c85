# Cases for `promtool test rules` that take an hour, or need several clusters.
rule_files: [../../../deploy/prometheus/alerts.yml]
evaluation_interval: 1m
tests:
  - name: a node that dies every three minutes fires also if its address changes, and a rolling update does not
    interval: 1m
    input_series:
      - series: odradek_start_time_seconds{job="odradek", node_id="0", instance="a"}
        values: 0+0x2 180+0x2 360+0x2 540+0x60
      - series: odradek_start_time_seconds{job="odradek", node_id="1", instance="b1"}
        values: 0+0x1 stale
      - series: odradek_start_time_seconds{job="odradek", node_id="1", instance="b2"}
        values: _x3 180+0x1 stale
      - series: odradek_start_time_seconds{job="odradek", node_id="1", instance="b3"}
        values: _x6 360+0x1 stale
      - series: odradek_start_time_seconds{job="odradek", node_id="1", instance="b4"}
        values: _x9 540+0x60
      - series: odradek_start_time_seconds{job="odradek", node_id="2", instance="c1"}
        values: 0+0x4 stale
      - series: odradek_start_time_seconds{job="odradek", node_id="2", instance="c2"}
        values: _x6 360+0x60
    promql_expr_test:
      - eval_time: 10m
        expr: count by (node_id) (ALERTS{alertname="OdradekRestarting", alertstate="firing"})
        exp_samples:
          - { labels: '{node_id="0"}', value: 1 }
          - { labels: '{node_id="1"}', value: 1 }
      - eval_time: 45m
        expr: ALERTS{alertname="OdradekRestarting"}
        exp_samples: []

  - name: a cluster whose targets vanish fires although another cluster runs, and a replaced pod does not
    interval: 1m
    input_series:
      - series: up{job="odradek-prod", instance="a"}
        values: 1+0x9 stale
      - series: up{job="odradek-staging", instance="b1"}
        values: 1+0x9 stale
      - series: up{job="odradek-staging", instance="b2"}
        values: _x12 1+0x60
    promql_expr_test:
      - eval_time: 60m
        expr: count by (alertname, job) (last_over_time(ALERTS{alertstate="firing"}[60m]))
        exp_samples:
          - { labels: '{alertname="OdradekJobGone", job="odradek-prod"}', value: 1 }
