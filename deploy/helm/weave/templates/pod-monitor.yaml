{{- if .Values.podMonitor.enabled }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: weave
  namespace: {{ .Release.Namespace }}
  {{- with .Values.podMonitor.labels }}
  labels:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  selector:
    matchLabels: { app.kubernetes.io/name: weave }
  podMetricsEndpoints:
    - port: metrics
      interval: {{ .Values.podMonitor.interval }}
      {{- if .Values.sites }}
      # A router's podIP remains the address in its site.
      relabelings:
        - sourceLabels: [__meta_kubernetes_pod_host_ip]
          regex: ([0-9.]+)
          replacement: $1:{{ include "weave.metricsPort" . }}
          targetLabel: __address__
      {{- end }}
{{- end }}
