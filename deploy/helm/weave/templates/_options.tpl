{{/* Lines of `name = value`. */}}
{{- define "weave.options" -}}
{{- $options := .Values.options -}}
{{- if .Values.podMonitor.enabled -}}
{{- $options = merge (dict) $options (dict "metrics-address" "0.0.0.0:6782") -}}
{{- end -}}
{{- if .Values.services.offer -}}
{{- if .Values.secondary -}}{{- fail "services.offer requires weave to be the pod network; set secondary=false" -}}{{- end -}}
{{- $options = merge (dict) $options (dict "offer-services" .Values.services.domain) -}}
{{- end -}}
{{- /* A cluster that joins has the mesh's range. Only another range than the default is a choice of the user. */ -}}
{{- if and .Values.join (eq (get $options "ipalloc-range") "10.32.0.0/13") -}}
{{- $options = omit $options "ipalloc-range" -}}
{{- end -}}
{{- range $name, $value := $options -}}
{{ $name }} = {{ $value }}{{ "\n" }}
{{- end -}}
{{- end -}}

{{- define "weave.port" -}}
{{ index .Values.options "port" | default 6783 }}
{{- end -}}

{{- define "weave.metricsPort" -}}
{{ index .Values.options "metrics-address" | default ":6782" | splitList ":" | last }}
{{- end -}}
