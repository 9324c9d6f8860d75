# For the Prometheus operator. Needs `metrics-address = 0.0.0.0:6782` in the ConfigMap weave-config.
---
# Source: weave/templates/pod-monitor.yaml
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: weave
  namespace: weave
spec:
  selector:
    matchLabels: { app.kubernetes.io/name: weave }
  podMetricsEndpoints:
    - port: metrics
      interval: 30s
