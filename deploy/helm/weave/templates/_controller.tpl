{{/* The controller runs on a node with one of these labels. The admission plugin NodeRestriction keeps kubelets from setting them. */}}
{{- define "weave.controllerLabels" -}}
node-role.kubernetes.io/control-plane node-restriction.kubernetes.io/weave-controller
{{- end -}}

{{/* Fails if the cluster has nodes and none has such a label. `helm template` sees no nodes. */}}
{{- define "weave.assertControllerNode" -}}
{{- $labels := include "weave.controllerLabels" . | splitList " " -}}
{{- $nodes := (lookup "v1" "Node" "" "").items -}}
{{- $isFound := false -}}
{{- range $node := $nodes -}}
{{- range $labels -}}
{{- if hasKey ($node.metadata.labels | default dict) . }}{{ $isFound = true }}{{ end -}}
{{- end -}}
{{- end -}}
{{- if and $nodes (not $isFound) -}}
{{- fail (printf "the cluster has no control-plane node for weave's controller. Root on the controller's node can read its Secret, so choose a node that you trust: run `kubectl label node NODE %s=true`, or set controller.nodeSelector" (last $labels)) -}}
{{- end -}}
{{- end -}}
