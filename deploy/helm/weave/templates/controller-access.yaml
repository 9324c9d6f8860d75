apiVersion: v1
kind: ServiceAccount
metadata:
  name: weave-controller
  namespace: {{ .Release.Namespace }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: weave-controller
rules:
  - apiGroups: [""]
    resources: [nodes]
    verbs: [list, watch]
  {{- if not .Values.secondary }}
  # The policy weave-own-node narrows this.
  - apiGroups: [""]
    resources: [nodes/status{{ if .Values.sites }}, nodes{{ end }}]
    verbs: [patch]
  {{- end }}
  {{- if .Values.sites }}
  # The policy weave-stale-pods narrows this.
  - apiGroups: [""]
    resources: [pods]
    verbs: [list, watch, delete]
  {{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: weave-controller
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: weave-controller
subjects:
  - kind: ServiceAccount
    name: weave-controller
    namespace: {{ .Release.Namespace }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: weave-controller
  namespace: {{ .Release.Namespace }}
rules:
  - apiGroups: [""]
    resources: [configmaps]
    resourceNames: [weave-mesh]
    verbs: [get, patch]
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    resourceNames: [weave-controller]
    verbs: [get, update]
  {{- if not .Values.secondary }}
  - apiGroups: [""]
    resources: [pods]
    verbs: [list, watch]
  {{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: weave-controller
  namespace: {{ .Release.Namespace }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: weave-controller
subjects:
  - kind: ServiceAccount
    name: weave-controller
    namespace: {{ .Release.Namespace }}
