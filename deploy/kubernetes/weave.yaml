# The pods of weave configure their node's network, which some clusters allow in marked namespaces only.
apiVersion: v1
kind: Namespace
metadata:
  name: weave
  labels:
    pod-security.kubernetes.io/enforce: privileged
---
# Source: weave/templates/network-policy.yaml
# Allows the traffic of the pods in clusters that apply policies to pods in the host's network. It also isolates other pods in this
# namespace.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: weave
  namespace: weave
spec:
  podSelector: {}
  policyTypes: [Ingress]
  ingress:
    - ports:
        - { protocol: TCP, port: 6783 }
        - { protocol: UDP, port: 6783 }
        - { protocol: UDP, port: 6784 }
        - { protocol: TCP, port: 6782 }
---
# Source: weave/templates/access.yaml
apiVersion: v1
kind: ServiceAccount
metadata:
  name: weave
  namespace: weave
---
# Source: weave/templates/controller-access.yaml
apiVersion: v1
kind: ServiceAccount
metadata:
  name: weave-controller
  namespace: weave
---
# Source: weave/templates/controller.yaml
# The routers' token, which admits no host. The controller writes it, and needs no right to create objects.
apiVersion: v1
kind: ConfigMap
metadata:
  name: weave-mesh
  namespace: weave
---
# Source: weave/templates/options.yaml
# Options of `weave launch`, one in a line. `weave launch --help-all` lists them.
apiVersion: v1
kind: ConfigMap
metadata:
  name: weave-config
  namespace: weave
data:
  weave.conf: |
    ipalloc-range = 10.32.0.0/13
---
# Source: weave/templates/access.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: weave
rules:
  - apiGroups: [""]
    resources: [nodes, namespaces, pods]
    verbs: [list, watch]
  - apiGroups: [networking.k8s.io]
    resources: [networkpolicies, servicecidrs]
    verbs: [list, watch]
  - apiGroups: [apiextensions.k8s.io]
    resources: [customresourcedefinitions]
    resourceNames: [clusternetworkpolicies.policy.networking.k8s.io]
    verbs: [list, watch]
  - apiGroups: [policy.networking.k8s.io]
    resources: [clusternetworkpolicies]
    verbs: [list, watch]
  # The policy weave-own-node narrows this.
  - apiGroups: [""]
    resources: [nodes/status]
    verbs: [patch]
---
# Source: weave/templates/controller-access.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: weave-controller
rules:
  - apiGroups: [""]
    resources: [nodes]
    verbs: [list, watch]
  # The policy weave-own-node narrows this.
  - apiGroups: [""]
    resources: [nodes/status]
    verbs: [patch]
---
# Source: weave/templates/access.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: weave
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: weave
subjects:
  - kind: ServiceAccount
    name: weave
    namespace: weave
---
# Source: weave/templates/controller-access.yaml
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
    namespace: weave
---
# Source: weave/templates/controller-access.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: weave-controller
  namespace: weave
rules:
  - apiGroups: [""]
    resources: [configmaps]
    resourceNames: [weave-mesh]
    verbs: [get, patch]
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    resourceNames: [weave-controller]
    verbs: [get, update]
  - apiGroups: [""]
    resources: [pods]
    verbs: [list, watch]
---
# Source: weave/templates/controller-access.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: weave-controller
  namespace: weave
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: weave-controller
subjects:
  - kind: ServiceAccount
    name: weave-controller
    namespace: weave
---
# Source: weave/templates/datapath.yaml
# A DaemonSet of its own, because this process must not end when a new router is rolled out.
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: weave-datapath
  namespace: weave
  labels: { app.kubernetes.io/name: weave-datapath }
spec:
  selector:
    matchLabels: { app.kubernetes.io/name: weave-datapath }
  # A new pod interrupts the node's traffic. To choose the time, delete the old pod yourself.
  updateStrategy: { type: OnDelete }
  template:
    metadata:
      labels: { app.kubernetes.io/name: weave-datapath }
    spec:
      automountServiceAccountToken: false
      priorityClassName: system-node-critical
      hostNetwork: true
      terminationGracePeriodSeconds: 5
      nodeSelector:
        kubernetes.io/os: linux
      tolerations:
        - operator: Exists
      containers:
        - name: datapath
          image: weave:latest
          imagePullPolicy: IfNotPresent
          command: [weave-datapath]
          # For /dev/net/tun. The process gives up its privileges after it has opened the device.
          securityContext: { privileged: true }
          resources:
            requests:
              cpu: 100m
              memory: 16Mi
          volumeMounts:
            - { name: run, mountPath: /run/weave }
      volumes:
        - name: run
          hostPath: { path: /run/weave, type: DirectoryOrCreate }
---
# Source: weave/templates/router.yaml
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: weave
  namespace: weave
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
      annotations: { checksum/options: 35eb43cb1d58a661828fc7366be81eed60915ff06dc378cedbe3c7ac96c85805 }
    spec:
      serviceAccountName: weave
      priorityClassName: system-node-critical
      hostNetwork: true
      # The router opens containers' network namespaces through the process of the plugin.
      hostPID: true
      # The cluster's DNS cannot resolve a peer or a proxy before there is a pod network. Only an offer of Services needs its address.
      dnsPolicy: Default
      terminationGracePeriodSeconds: 15
      nodeSelector:
        kubernetes.io/os: linux
      tolerations:
        - operator: Exists
      containers:
        - name: router
          image: weave:latest
          imagePullPolicy: IfNotPresent
          # On a machine that has its own router, this runs only the agent.
          command: [weave, launch, --foreground, --log-file=-, --kubernetes=primary, --join=/etc/weave-mesh/join]
          env:
            - name: NODE_NAME
              valueFrom: { fieldRef: { fieldPath: spec.nodeName } }
            # Empty: the other DaemonSet starts the datapath process.
            - { name: WEAVE_DATAPATH_UNIT, value: "" }
          securityContext: { privileged: true }
          # `kubectl describe` then shows why it ended, also where `kubectl logs` needs the mesh.
          terminationMessagePolicy: FallbackToLogsOnError
          resources:
            requests:
              cpu: 50m
              memory: 120Mi
          # Kubernetes refuses another pod with one of these as its hostPort, which would divert the router's traffic.
          ports:
            - { name: control, containerPort: 6783, hostPort: 6783, protocol: TCP }
            - { name: sleeve, containerPort: 6783, hostPort: 6783, protocol: UDP }
            - { name: fast-path, containerPort: 6784, hostPort: 6784, protocol: UDP }
            - { name: probes, containerPort: 6781, hostPort: 6781, protocol: TCP }
            - { name: metrics, containerPort: 6782, hostPort: 6782, protocol: TCP }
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
      volumes:
        - name: run
          hostPath: { path: /run/weave, type: DirectoryOrCreate }
        - name: state
          hostPath: { path: /var/lib/weave, type: DirectoryOrCreate }
        - name: cni-bin
          hostPath: { path: /opt/cni/bin, type: DirectoryOrCreate }
        - name: cni-conf
          hostPath: { path: /etc/cni/net.d, type: DirectoryOrCreate }
        # The runtime's results of all plugins, for example a MAC that `tuning` changed.
        - name: cni-results
          hostPath: { path: /var/lib/cni/results, type: DirectoryOrCreate }
        - name: machine-id
          hostPath: { path: /etc/machine-id, type: File }
        - name: xtables-lock
          hostPath: { path: /run/xtables.lock, type: FileOrCreate }
        - name: config
          configMap: { name: weave-config }
        # Not a secret: it names the mesh and admits no host. The pod starts after the controller has written it. A file, because
        # kubelet needs the API server to start a container with a variable from a ConfigMap.
        - name: mesh
          configMap: { name: weave-mesh, items: [{ key: join, path: join }] }
---
# Source: weave/templates/controller.yaml
# It has the routers of Nodes admitted, and those of deleted Nodes ejected.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: weave-controller
  namespace: weave
  labels: { app.kubernetes.io/name: weave-controller }
spec:
  replicas: 1
  strategy: { type: Recreate }
  selector:
    matchLabels: { app.kubernetes.io/name: weave-controller }
  template:
    metadata:
      labels: { app.kubernetes.io/name: weave-controller }
      annotations: { checksum/join: e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855 }
    spec:
      serviceAccountName: weave-controller
      priorityClassName: system-cluster-critical
      # It runs before there is a pod network. It listens on no port.
      hostNetwork: true
      terminationGracePeriodSeconds: 5
      # Root on its node can read the Secret, so the scheduler never chooses an arbitrary worker. The node must have a router.
      nodeSelector:
        kubernetes.io/os: linux
      # In a managed cluster, which has no control-plane nodes, give a node that you trust the second label.
      affinity:
        nodeAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            nodeSelectorTerms:
              - matchExpressions: [{ key: node-role.kubernetes.io/control-plane, operator: Exists }]
              - matchExpressions: [{ key: node-restriction.kubernetes.io/weave-controller, operator: Exists }]
      tolerations:
        - { key: node-role.kubernetes.io/control-plane, operator: Exists }
        - { key: CriticalAddonsOnly, operator: Exists }
        - { key: node.cloudprovider.kubernetes.io/uninitialized, operator: Exists }
        - { key: node.kubernetes.io/not-ready, operator: Exists, effect: NoSchedule }
        # In a new cluster no node is ready. An evicted controller is then replaced by one that gets this time again.
        - { key: node.kubernetes.io/not-ready, operator: Exists, effect: NoExecute, tolerationSeconds: 300 }
        - { key: node.kubernetes.io/network-unavailable, operator: Exists }
        - { key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: 60 }
      containers:
        - name: controller
          image: weave:latest
          imagePullPolicy: IfNotPresent
          command: [weave, kube-controller, --reclaim-after=5m]
          args:
            - --routers=app.kubernetes.io/name=weave
          securityContext:
            # Only root may use the router's socket.
            runAsUser: 0
            # SELinux denies an ordinary container the socket of a privileged one, and files in the host's /run.
            seLinuxOptions: { type: spc_t }
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          resources:
            requests:
              cpu: 10m
              memory: 120Mi
          volumeMounts:
            - { name: admin, mountPath: /etc/weave-admin, readOnly: true }
            - { name: run, mountPath: /run/weave, readOnly: true }
      volumes:
        - name: run
          hostPath: { path: /run/weave, type: DirectoryOrCreate }
        - name: admin
          # Optional, so that the controller starts without it and logs what to do.
          secret: { secretName: weave-admin, optional: true }
---
# Source: weave/templates/controller.yaml
# Only the controller that holds it acts.
apiVersion: coordination.k8s.io/v1
kind: Lease
metadata:
  name: weave-controller
  namespace: weave
---
# Source: weave/templates/external-ips.yaml
# kube-proxy sends all traffic for a Service's externalIPs to that Service. So whoever may set them can answer in place of any pod, container
# or router (CVE-2020-8554). This policy reserves them for those who have that power anyway, because they may set a load balancer's address.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: weave-external-ips
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - apiGroups: [""]
        apiVersions: [v1]
        operations: [CREATE, UPDATE]
        resources: [services]
  matchConditions:
    - name: adds-an-address
      expression: >-
        object.spec.?externalIPs.orValue([]).exists(ip, oldObject == null || !(ip in oldObject.spec.?externalIPs.orValue([])))
  validations:
    - message: externalIPs can capture the traffic of any pod or host, so adding one requires permission to patch services/status
      reason: Forbidden
      expression: >-
        authorizer.group('').resource('services').subresource('status').namespace(request.namespace).check('patch').allowed()
---
# Source: weave/templates/own-node.yaml
# RBAC can only allow an agent to patch the status of all Nodes, which includes their labels and addresses. This policy limits it to
# weave's annotations and condition on the Node to which its token is bound. The controller may write the same on all Nodes, and with the
# value `sites` also their addresses and the taint of a node without a cloud provider.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: weave-own-node
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - apiGroups: [""]
        apiVersions: [v1]
        operations: [UPDATE]
        resources: [nodes, nodes/status]
  matchConditions:
    - name: weave
      expression: request.userInfo.username in ['system:serviceaccount:weave:weave', 'system:serviceaccount:weave:weave-controller']
  variables:
    - name: isAgent
      expression: request.userInfo.username == 'system:serviceaccount:weave:weave'
    - name: writable
      expression: "['conditions']"
    # Each is a pair: before and after.
    - name: metadata
      expression: "[dyn(oldObject.metadata), dyn(object.metadata)]"
    - name: spec
      expression: "[dyn(oldObject.spec), dyn(object.spec)]"
    - name: taints
      expression: "variables.spec.map(s, has(s.taints) ? s.taints : [])"
    - name: status
      expression: "[dyn(oldObject.status), dyn(object.status)]"
    - name: annotations
      expression: "variables.metadata.map(m, has(m.annotations) ? m.annotations : {})"
    - name: conditions
      expression: "variables.status.map(s, has(s.conditions) ? s.conditions.filter(c, c.type != 'NetworkUnavailable') : [])"
  validations:
    - message: a weave agent may change only its own Node
      reason: Forbidden
      expression: >-
        !variables.isAgent || request.userInfo.?extra[?'authentication.kubernetes.io/node-name'].orValue([]) == [object.metadata.name]
    - message: weave may not change any metadata except weave/* annotations
      reason: Forbidden
      expression: >-
        variables.metadata.all(a, variables.metadata.all(b, a.all(k, k in ['annotations', 'managedFields'] || k in b && a[k] == b[k])))
        && variables.annotations.all(a, variables.annotations.all(b, a.all(k, k.startsWith('weave/') || k in b && a[k] == b[k])))
    - message: weave may not change any status except the NetworkUnavailable condition
      reason: Forbidden
      expression: >-
        variables.status.all(a, variables.status.all(b, a.all(k, k in variables.writable || k in b && a[k] == b[k])))
        && variables.conditions[0] == variables.conditions[1]
    - message: weave may not change the spec, except to remove the node.cloudprovider.kubernetes.io/uninitialized taint
      reason: Forbidden
      expression: >-
        variables.spec.all(a, variables.spec.all(b, a.all(k, k == 'taints' || k in b && a[k] == b[k])))
        && variables.taints[1].all(t, t in variables.taints[0])
        && variables.taints[0].all(t, t in variables.taints[1] || t.key == 'node.cloudprovider.kubernetes.io/uninitialized')
---
# Source: weave/templates/external-ips.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: weave-external-ips
spec:
  policyName: weave-external-ips
  validationActions: [Deny]
---
# Source: weave/templates/own-node.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: weave-own-node
spec:
  policyName: weave-own-node
  validationActions: [Deny]
# Generated from deploy/helm/weave by deploy/helm/generate.sh; checksum cee4dbdfdb1336c3c848084936c17c0d7ec93fb9815a9d1e238ef6cb61304117
