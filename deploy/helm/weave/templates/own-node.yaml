{{- $agent := printf "system:serviceaccount:%s:weave" .Release.Namespace -}}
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
      expression: request.userInfo.username in ['{{ $agent }}', '{{ $agent }}-controller']
  variables:
    - name: isAgent
      expression: request.userInfo.username == '{{ $agent }}'
    - name: writable
      expression: "{{ if .Values.sites }}!variables.isAgent ? ['conditions', 'addresses'] : {{ end }}['conditions']"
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
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: weave-own-node
spec:
  policyName: weave-own-node
  validationActions: [Deny]
