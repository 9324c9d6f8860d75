{{- $port := include "weave.port" . }}
{{- $metricsPort := include "weave.metricsPort" . }}
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: weave
  namespace: {{ .Release.Namespace }}
  labels: { app.kubernetes.io/name: weave }
spec:
  selector:
    matchLabels: { app.kubernetes.io/name: weave }
  updateStrategy:
    type: RollingUpdate
    rollingUpdate: { maxUnavailable: 1 }
  minReadySeconds: 5
  template:
    metadata:
      labels: { app.kubernetes.io/name: weave }
      # Routers read their options when they start, so new options need new pods.
      annotations: { checksum/options: {{ include "weave.options" . | sha256sum }} }
    spec:
      serviceAccountName: weave
      {{- with .Values.imagePullSecrets }}
      imagePullSecrets:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      priorityClassName: system-node-critical
      hostNetwork: true
      # The router opens containers' network namespaces through the process of the plugin.
      hostPID: true
      # The cluster's DNS cannot resolve a peer or a proxy before there is a pod network. Only an offer of Services needs its address.
      dnsPolicy: {{ if .Values.services.offer }}ClusterFirstWithHostNet{{ else }}Default{{ end }}
      terminationGracePeriodSeconds: 15
      nodeSelector:
        {{- toYaml .Values.nodeSelector | nindent 8 }}
      tolerations:
        {{- toYaml .Values.tolerations | nindent 8 }}
      containers:
        - name: router
          image: {{ .Values.image }}
          imagePullPolicy: {{ .Values.imagePullPolicy }}
          # On a machine that has its own router, this runs only the agent.
          command: [weave, launch, --foreground, --log-file=-, --kubernetes={{ if .Values.secondary }}secondary{{ else }}primary{{ end }}, --join=/etc/weave-mesh/join]
          env:
            - name: NODE_NAME
              valueFrom: { fieldRef: { fieldPath: spec.nodeName } }
            # Empty: the other DaemonSet starts the datapath process.
            - { name: WEAVE_DATAPATH_UNIT, value: "" }
            {{- if .Values.https.caFile }}
            - { name: NODE_EXTRA_CA_CERTS, value: /etc/weave-ca.pem }
            {{- end }}
          {{- with .Values.https.proxySecret }}
          envFrom:
            - secretRef: { name: {{ quote . }} }
          {{- end }}
          securityContext: { privileged: true }
          # `kubectl describe` then shows why it ended, also where `kubectl logs` needs the mesh.
          terminationMessagePolicy: FallbackToLogsOnError
          resources:
            {{- toYaml .Values.resources.router | nindent 12 }}
          # Kubernetes refuses another pod with one of these as its hostPort, which would divert the router's traffic.
          ports:
            - { name: control, containerPort: {{ $port }}, hostPort: {{ $port }}, protocol: TCP }
            - { name: sleeve, containerPort: {{ $port }}, hostPort: {{ $port }}, protocol: UDP }
            - { name: fast-path, containerPort: {{ add1 $port }}, hostPort: {{ add1 $port }}, protocol: UDP }
            - { name: probes, containerPort: 6781, hostPort: 6781, protocol: TCP }
            - { name: metrics, containerPort: {{ $metricsPort }}, hostPort: {{ $metricsPort }}, protocol: TCP }
          readinessProbe:
            # The agent's own port. On a host of the mesh, that host's router has the metrics' port.
            httpGet: { host: 127.0.0.1, port: 6781, path: /ready }
            periodSeconds: 5
            timeoutSeconds: 5
            failureThreshold: 2
          livenessProbe:
            httpGet: { host: 127.0.0.1, port: 6781, path: /live }
            initialDelaySeconds: 300
            periodSeconds: 30
            timeoutSeconds: 10
            failureThreshold: 4
          volumeMounts:
            - { name: run, mountPath: /run/weave }
            - { name: state, mountPath: /var/lib/weave }
            - { name: config, mountPath: /etc/weave, readOnly: true }
            - { name: mesh, mountPath: /etc/weave-mesh, readOnly: true }
            - { name: machine-id, mountPath: /etc/machine-id, readOnly: true }
            - { name: xtables-lock, mountPath: /run/xtables.lock }
            - { name: cni-bin, mountPath: /opt/cni/bin }
            - { name: cni-conf, mountPath: /etc/cni/net.d }
            - { name: cni-results, mountPath: /var/lib/cni/results, readOnly: true }
            {{- if .Values.https.caFile }}
            - { name: ca, mountPath: /etc/weave-ca.pem, readOnly: true }
            {{- end }}
      volumes:
        - name: run
          hostPath: { path: /run/weave, type: DirectoryOrCreate }
        - name: state
          hostPath: { path: /var/lib/weave, type: DirectoryOrCreate }
        - name: cni-bin
          hostPath: { path: {{ .Values.cni.binDir }}, type: DirectoryOrCreate }
        - name: cni-conf
          hostPath: { path: {{ .Values.cni.confDir }}, type: DirectoryOrCreate }
        # The runtime's results of all plugins, for example a MAC that `tuning` changed.
        - name: cni-results
          hostPath: { path: /var/lib/cni/results, type: DirectoryOrCreate }
        - name: machine-id
          hostPath: { path: /etc/machine-id, type: File }
        - name: xtables-lock
          hostPath: { path: /run/xtables.lock, type: FileOrCreate }
        {{- with .Values.https.caFile }}
        - name: ca
          hostPath: { path: {{ quote . }}, type: File }
        {{- end }}
        - name: config
          configMap: { name: weave-config }
        # Not a secret: it names the mesh and admits no host. The pod starts after the controller has written it. A file, because
        # kubelet needs the API server to start a container with a variable from a ConfigMap.
        - name: mesh
          configMap: { name: weave-mesh, items: [{ key: join, path: join }] }
