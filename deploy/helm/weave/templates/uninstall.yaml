{{- /* `helm template` sees no cluster, and so prints no hook. `kubectl apply` would run it at once. */}}
{{- if and (not .Values.secondary) (lookup "v1" "Namespace" "" "kube-system") }}
# Marks the network of each Node as unavailable, and ends the node role of the mesh's hosts.
apiVersion: batch/v1
kind: Job
metadata:
  name: weave-uninstall
  namespace: {{ .Release.Namespace }}
  annotations:
    helm.sh/hook: pre-delete
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  activeDeadlineSeconds: 240
  template:
    spec:
      restartPolicy: Never
      {{- include "weave.controllerPod" . | nindent 6 }}
      containers:
        - name: uninstall
          image: {{ .Values.image }}
          imagePullPolicy: {{ .Values.imagePullPolicy }}
          command: [weave, kube-controller, uninstall]
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
{{- end }}
