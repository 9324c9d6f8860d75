{{/* Lines of `name = value`. */}}
{{- define "weave.options" -}}
{{- $options := .Values.options -}}
{{- if .Values.podMonitor.enabled -}}
{{- $options = merge (dict) $options (dict "metrics-addr" "0.0.0.0:6782") -}}
{{- end -}}
{{- if .Values.services.offer -}}
{{- if .Values.secondary -}}{{- fail "services.offer needs weave as the pod network: set secondary=false" -}}{{- end -}}
{{- $options = merge (dict) $options (dict "offer-services" .Values.services.domain) -}}
{{- end -}}
{{- range $name, $value := $options -}}
{{ $name }} = {{ $value }}{{ "\n" }}
{{- end -}}
{{- end -}}

{{- define "weave.port" -}}
{{ index .Values.options "port" | default 6783 }}
{{- end -}}

{{- define "weave.metricsPort" -}}
{{ index .Values.options "metrics-addr" | default ":6782" | splitList ":" | last }}
{{- end -}}
