groups:
  - name: shop
    rules:
      - alert: ReplicaDown
        expr: up{job="web"} == 0
        for: 30s
        annotations:
          summary: Replica {{ $labels.instance }} is not responding
