apiVersion: v2
name: weave
description: A decentralized, encrypted pod network for Kubernetes
type: application
version: 0.3.0
appVersion: 0.3.0
# For ValidatingAdmissionPolicy. "-0" also accepts versions with a vendor's suffix.
kubeVersion: ">=1.30.0-0"
