# Alerts for Prometheus (rule_files); see docs/guides/monitor.md. test/lab/commands/alerts.slow.test.ts causes the fault of each.
groups:
  - name: weave
    rules:
      # Ephemeral hosts come and go, so neither their state nor their view counts.
      - record: weave:host_up
        expr: weave_host_up{ephemeral="false"} unless on (instance) weave_ephemeral
      # A host that reaches no other is at fault itself, so its view counts only if all views agree.
      - record: weave:host_down
        expr: >
          min by (name, confined) (weave:host_up and on (instance) weave:host_up == 1) == 0
          or max by (name, confined) (weave:host_up) == 0
      - alert: WeaveHostDown
        expr: weave:host_down{confined="false"}
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "Host {{ $labels.name }} is unreachable from other hosts."
          remedy: "Run weave status. If the host is permanently offline, run weave host rm {{ $labels.name }}"
      # A confined host may be a friend's, who may switch it off.
      - alert: WeaveHostDown
        expr: weave:host_down{confined="true"}
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "Confined host {{ $labels.name }} is unreachable from other hosts."
          remedy: "Run weave status. If the host is permanently offline, run weave host rm {{ $labels.name }}"
      - alert: WeaveHostAlone
        expr: max by (instance) (weave:host_up) == 0 and on (instance) weave:host_up{confined="false"}
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} cannot reach any other host."
          remedy: Run weave doctor on that host
      # The operator's job is called NAMESPACE/weave.
      - alert: WeaveScrapeFails
        expr: >
          up{job=~"(.*/)?weave"} == 0
          unless on (instance) last_over_time(weave_ephemeral[30d])
          unless on (instance) last_over_time(weave_confined[30d]) == 1
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "Prometheus cannot scrape metrics from the router at {{ $labels.instance }}."
          remedy: Run weave status on that host
      - alert: WeaveScrapeFails
        expr: >
          up{job=~"(.*/)?weave"} == 0
          and on (instance) last_over_time(weave_confined[30d]) == 1
          unless on (instance) last_over_time(weave_ephemeral[30d])
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "Prometheus cannot scrape metrics from the confined host at {{ $labels.instance }}."
          remedy: Run weave status on that host
      - alert: WeaveNotReady
        expr: weave_ready == 0 unless on (instance) weave_ephemeral
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "Containers on {{ $labels.instance }} cannot start or cannot reach other containers."
          remedy: Run weave status --ready on that host
      # The wait is longer than the window, so that one outage does not count as loss. A direct path that loses nearly all is
      # blocked. One that loses less counts also while a relay replaces it.
      - alert: WeavePacketLoss
        expr: >
          rate(weave_peer_probes_lost_total[5m]) / rate(weave_peer_probes_total[5m]) > 0.05 < 0.9
          and on (instance, peer) weave:host_up == 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "The network between {{ $labels.instance }} and {{ $labels.name }} is losing packets."
          remedy: Run weave status connections on either host
      # It fires at once, and ends when the token is replaced. Every host reports the same intruders.
      - alert: WeaveClusterTokenStolen
        expr: max by (cluster) (weave_cluster_intruders) > 0
        labels: { severity: critical }
        annotations:
          summary: "A host joined with the token for cluster {{ $labels.cluster }}, but no Node has its key."
          remedy: "Run weave invite --cluster {{ $labels.cluster }} --replace on an admin host. Run weave status to see which host joined"
      # Only admins export this metric. A host that is down has its own alert.
      - alert: WeaveNotEnforced
        expr: max by (name) (weave_enforcement_missing) > 0
        for: 10m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.name }} is reachable, but is not enforcing a policy, removal or revocation."
          remedy: Run weave status on an admin host
      # Warnings about single events end after ten minutes.
      - alert: WeaveWarning
        expr: max by (host, kind) (weave_warnings) > 0 unless on (host) weave_host_info{ephemeral="true"}
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "The router on {{ $labels.host }} is reporting a warning of kind {{ $labels.kind }}."
          remedy: Run weave status on that host
      # Several targets may report one container or port. The wait also covers a start, during which both do not work yet.
      - alert: WeaveContainerUnhealthy
        expr: >
          max by (host, container) (weave_container_info{health=~"unhealthy|cut-off|address-lost"})
          unless on (host) weave_host_info{ephemeral="true"}
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Container {{ $labels.container }} on {{ $labels.host }} is failing its health check or is cut off from the mesh."
          remedy: Run weave ps --all-hosts, then check the container's log
      - alert: WeavePublishedPortDead
        expr: >
          max by (host, port, container) (weave_published_port_up) == 0
          unless on (host) weave_host_info{ephemeral="true"}
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Published port {{ $labels.port }} on {{ $labels.host }} is not forwarding to {{ $labels.container }}."
          remedy: Run weave publish ls on that host
