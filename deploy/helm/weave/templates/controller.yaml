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
      {{- include "weave.controllerPod" . | nindent 6 }}
      containers:
        - name: controller
          image: {{ .Values.image }}
          imagePullPolicy: {{ .Values.imagePullPolicy }}
          command: [weave, kube-controller, --reclaim-after={{ .Values.controller.reclaimAfter }}]
          {{- if not .Values.secondary }}
          args:
            - --routers=app.kubernetes.io/name=weave
            {{- if .Values.k3s }}
            - --k3s
            {{- end }}
            {{- with .Values.sites }}
            {{- $sites := list }}
            {{- range $node, $address := . }}{{ $sites = append $sites (printf "%s=%s" $node $address) }}{{ end }}
            - {{ printf "--sites=%s" (join "," $sites) | quote }}
            {{- end }}
          {{- end }}
          securityContext:
            # Only root may use the router's socket.
            runAsUser: 0
            # SELinux denies an ordinary container the socket of a privileged one, and files in the host's /run.
            seLinuxOptions: { type: spc_t }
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
