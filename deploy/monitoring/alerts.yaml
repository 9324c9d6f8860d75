# Alerts for Prometheus (rule_files). The router explains each metric at http://127.0.0.1:6782/metrics.
groups:
  - name: weave
    rules:
      - alert: WeaveNotReady
        expr: weave_ready == 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "Containers on {{ $labels.instance }} cannot reach others, or cannot start."
          remedy: weave status --ready
      - alert: WeaveDatapathEnds
        expr: weave_datapath_up == 0 or rate(weave_datapath_starts_total[10m]) > 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "The datapath process on {{ $labels.instance }} is not running, or restarts repeatedly."
          remedy: weave logs, and datapath.log beside it
      - alert: WeaveHostOutOfReach
        expr: weave_peer_path{path="none"} == 1
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} cannot reach {{ $labels.name }}."
          remedy: "weave trace {{ $labels.name }}"
      - alert: WeaveRelayed
        expr: weave_peer_path{path="relay"} == 1
        for: 1h
        labels: { severity: info }
        annotations:
          summary: "UDP between {{ $labels.instance }} and {{ $labels.name }} is blocked. A third host relays their traffic."
          remedy: "weave trace {{ $labels.name }}"
      - alert: WeaveUnderlayLosesPackets
        expr: rate(weave_peer_probes_lost_total[5m]) / rate(weave_peer_probes_total[5m]) > 0.02
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The network between {{ $labels.instance }} and {{ $labels.name }} loses packets."
          remedy: weave status connections
      - alert: WeaveStrangersSend
        expr: rate(weave_datapath_dropped_packets_total{reason=~"bad_tag|replayed|unsealed"}[5m]) > 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} receives packets that are not from the mesh."
          remedy: allow only hosts of the mesh to reach the ports
      - alert: WeaveShortOfProcessor
        expr: rate(weave_datapath_dropped_packets_total{reason=~"queue_full|tap_queue|tap_write|send"}[5m]) > 10
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} drops packets because the processor is busy."
          remedy: run fewer containers on this host, or give it faster cores
      - alert: WeaveIdentityShared
        expr: weave_fenced == 1
        labels: { severity: critical }
        annotations:
          summary: "Another host has the same identity as {{ $labels.instance }}."
          remedy: weave status names the host and the remedy
      - alert: WeaveRingDisputed
        expr: weave_ipam_disputed_ranges > 0
        labels: { severity: critical }
        annotations:
          summary: "More than one host claims the same addresses."
          remedy: weave status ipam, then weave ipam RANGE
      - alert: WeaveWaitsForRing
        expr: weave_ipam_state{state="awaiting-ring"} == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Containers on {{ $labels.instance }} wait for addresses: the host has not joined its mesh, or the mesh is not founded yet."
          remedy: weave status ipam
      - alert: WeaveAddressesComeLate
        expr: histogram_quantile(0.9, sum by (instance, le) (rate(weave_ipam_allocation_seconds_bucket[10m]))) > 2
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "Containers on {{ $labels.instance }} wait seconds for their addresses: the host asks others for space, or its disk is slow."
          remedy: weave status ipam, and the disk of /var/lib/weave
      - alert: WeaveGossipLags
        expr: histogram_quantile(0.9, sum by (instance, channel, le) (rate(weave_gossip_lag_seconds_bucket[10m]))) > 30
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} and its neighbours have had different records of {{ $labels.channel }} for more than 30 seconds."
          remedy: weave status gossip names the neighbours
      - alert: WeaveRouterStalls
        expr: weave_router_longest_stall_seconds > 2
        labels: { severity: warning }
        annotations:
          summary: "The router on {{ $labels.instance }} responds slowly: the processor is busy, or the host was suspended."
          remedy: weave top, and check the host's load
      - alert: WeavePoliciesNotEnforced
        expr: weave_policy_in_force == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} does not enforce the latest NetworkPolicy, and pods cannot start."
          remedy: weave policy ls
      - alert: WeaveNamesNotServed
        expr: weave_names_addresses{state="failed"} > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The DNS server on {{ $labels.instance }} cannot answer at one of its addresses."
          remedy: weave dns ls
