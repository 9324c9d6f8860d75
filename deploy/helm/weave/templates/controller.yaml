# The routers' token, which admits no host. The controller writes it, and needs no right to create objects.
apiVersion: v1
kind: ConfigMap
metadata:
  name: weave-mesh
  namespace: {{ .Release.Namespace }}
---
# Only the controller that holds it acts.
apiVersion: coordination.k8s.io/v1
kind: Lease
metadata:
  name: weave-controller
  namespace: {{ .Release.Namespace }}
---
{{- with .Values.join }}
apiVersion: v1
kind: Secret
metadata:
  name: weave-join
  namespace: {{ $.Release.Namespace }}
stringData:
  secret: {{ quote . }}
---
{{- end }}
# It has the routers of Nodes admitted, and those of deleted Nodes ejected.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: weave-controller
  namespace: {{ .Release.Namespace }}
  labels: { app.kubernetes.io/name: weave-controller }
spec:
  replicas: 1
  strategy: { type: Recreate }
  selector:
    matchLabels: { app.kubernetes.io/name: weave-controller }
  template:
    metadata:
      labels: { app.kubernetes.io/name: weave-controller }
      annotations: { checksum/join: {{ sha256sum .Values.join }} }
    spec:
      serviceAccountName: weave-controller
      {{- with .Values.imagePullSecrets }}
      imagePullSecrets:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      priorityClassName: system-cluster-critical
      # It runs before there is a pod network. It listens on no port.
      hostNetwork: true
      terminationGracePeriodSeconds: 5
      # Root on its node can read the Secret, so the scheduler never chooses an arbitrary worker. The node must have a router.
      nodeSelector:
        {{- toYaml (merge (dict) .Values.controller.nodeSelector .Values.nodeSelector (dict "kubernetes.io/os" "linux")) | nindent 8 }}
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
        {{- toYaml . | nindent 8 }}
        {{- end }}
      containers:
        - name: controller
          image: {{ .Values.image }}
          imagePullPolicy: {{ .Values.imagePullPolicy }}
          command: [weave, kube-controller, --reclaim-after={{ int .Values.controller.reclaimAfterSeconds }}]
          {{- if not .Values.secondary }}
          args:
            - --routers=app.kubernetes.io/name=weave
            {{- with .Values.sites }}
            {{- $sites := list }}
            {{- range $node, $address := . }}{{ $sites = append $sites (printf "%s=%s" $node $address) }}{{ end }}
            - {{ printf "--sites=%s" (join "," $sites) | quote }}
            {{- end }}
          {{- end }}
          securityContext:
            # Only root may use the router's socket.
            runAsUser: 0
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          resources:
            {{- toYaml .Values.resources.controller | nindent 12 }}
          volumeMounts:
            - { name: admin, mountPath: /etc/weave-admin, readOnly: true }
            - { name: run, mountPath: /run/weave, readOnly: true }
      volumes:
        - name: run
          hostPath: { path: /run/weave, type: DirectoryOrCreate }
        - name: admin
          # Optional, so that the controller starts without it and logs what to do.
          secret: { secretName: {{ if .Values.join }}weave-join{{ else }}{{ .Values.controller.secret }}{{ end }}, optional: true }
