{{- if .Values.sites }}
{{- if or .Values.secondary (eq (index .Values.options "mode" | default "") "routed") }}
{{- fail "the sites value requires nodes to have mesh addresses; remove secondary and options.mode=routed" }}
{{- end }}
# A pod in its node's network keeps the podIP with which it started. The controller deletes it if the node has another address now,
# and if a workload replaces it. This policy lets it delete no other pod.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: weave-stale-pods
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - { apiGroups: [""], apiVersions: [v1], operations: [DELETE], resources: [pods] }
  matchConditions:
    - name: controller
      expression: request.userInfo.username == 'system:serviceaccount:{{ .Release.Namespace }}:weave-controller'
  validations:
    - message: weave may delete only workload pods that still use a previous address of their node
      reason: Forbidden
      expression: >-
        oldObject.spec.?hostNetwork.orValue(false) && oldObject.status.podIP != oldObject.status.hostIP
        && oldObject.metadata.ownerReferences.exists(o, o.kind in ['DaemonSet', 'ReplicaSet', 'StatefulSet'])
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: weave-stale-pods
spec:
  policyName: weave-stale-pods
  validationActions: [Deny]
{{- end }}
