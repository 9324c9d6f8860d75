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
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: weave-external-ips
spec:
  policyName: weave-external-ips
  validationActions: [Deny]
