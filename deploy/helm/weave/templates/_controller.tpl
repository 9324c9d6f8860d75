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

{{/* The rights and the place of the controller's pod, and of the hook that runs before `helm uninstall`. */}}
{{- define "weave.controllerPod" -}}
serviceAccountName: weave-controller
{{- with .Values.imagePullSecrets }}
imagePullSecrets:
  {{- toYaml . | nindent 2 }}
{{- end }}
priorityClassName: system-cluster-critical
# It runs before there is a pod network. It listens on no port.
hostNetwork: true
terminationGracePeriodSeconds: 5
# Root on its node can read the Secret, so the scheduler never chooses an arbitrary worker. The node must have a router.
nodeSelector:
  {{- toYaml (merge (dict) .Values.controller.nodeSelector .Values.nodeSelector (dict "kubernetes.io/os" "linux")) | nindent 2 }}
{{- if not .Values.controller.nodeSelector }}
{{- include "weave.assertControllerNode" . }}
# In a managed cluster, which has no control-plane nodes, give a node that you trust the second label.
affinity:
  nodeAffinity:
    requiredDuringSchedulingIgnoredDuringExecution:
      nodeSelectorTerms:
        {{- range include "weave.controllerLabels" . | splitList " " }}
        - matchExpressions: [{ key: {{ . }}, operator: Exists }]
        {{- end }}
{{- end }}
tolerations:
  - { key: node-role.kubernetes.io/control-plane, operator: Exists }
  - { key: CriticalAddonsOnly, operator: Exists }
  - { key: node.cloudprovider.kubernetes.io/uninitialized, operator: Exists }
  - { key: node.kubernetes.io/not-ready, operator: Exists, effect: NoSchedule }
  # In a new cluster no node is ready. An evicted controller is then replaced by one that gets this time again.
  - { key: node.kubernetes.io/not-ready, operator: Exists, effect: NoExecute, tolerationSeconds: 300 }
  - { key: node.kubernetes.io/network-unavailable, operator: Exists }
  - { key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: 60 }
  {{- with .Values.controller.tolerations }}
  {{- toYaml . | nindent 2 }}
  {{- end }}
{{- end -}}
