{{- if .Values.k3s }}
# The controller adapts these objects of k3s to a cluster in several sites.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: weave-controller
  namespace: kube-system
rules:
  - { apiGroups: [apps], resources: [deployments], resourceNames: [coredns], verbs: [get] }
  - { apiGroups: [apps], resources: [deployments], resourceNames: [metrics-server], verbs: [get, patch] }
  - { apiGroups: [apps], resources: [daemonsets], resourceNames: [weave-coredns], verbs: [get, patch] }
  - { apiGroups: [""], resources: [services], resourceNames: [kube-dns], verbs: [get, patch] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: weave-controller
  namespace: kube-system
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: weave-controller
subjects:
  - kind: ServiceAccount
    name: weave-controller
    namespace: {{ .Release.Namespace }}
{{- with lookup "apps/v1" "Deployment" "kube-system" "coredns" }}
{{- $pod := omit .spec.template.spec "topologySpreadConstraints" "tolerations" }}
---
# k3s's own CoreDNS on each node, so that names resolve while the server is off. The Service kube-dns selects these pods too.
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: weave-coredns
  namespace: kube-system
spec:
  selector:
    matchLabels: { app.kubernetes.io/name: weave-coredns }
  template:
    metadata:
      labels: { app.kubernetes.io/name: weave-coredns, k8s-app: kube-dns }
    spec:
      {{- toYaml $pod | nindent 6 }}
      tolerations:
        {{- toYaml $.Values.tolerations | nindent 8 }}
{{- end }}
{{- end }}
