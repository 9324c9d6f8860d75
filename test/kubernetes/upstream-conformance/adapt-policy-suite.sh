#!/bin/sh
# adapt-policy-suite.sh FOLDER: changes a copy of the module sigs.k8s.io/network-policy-api, whose conformance suite has no flags for
# these settings. Its tests, and what they expect, stay as they are.
set -eu
cd "$1"

# edit FILE SCRIPT: fails if sed changes nothing.
edit() {
  sed -i.before -E "$2" "$1"
  if cmp -s "$1" "$1.before"; then
    echo "adapt-policy-suite.sh: $2 changes nothing in $1" >&2
    exit 1
  fi
  rm "$1.before"
}

# The module asks for newer libraries than those of the cluster's Kubernetes, and needs nothing of them.
cat >go.mod <<'END'
module sigs.k8s.io/network-policy-api
go 1.24.0
require sigs.k8s.io/controller-runtime v0.22.4
require github.com/evanphx/json-patch/v5 v5.9.11
END

# Each denied probe waits twice for RequestTimeout. PokeTimeout and NamespacesMustBeReady only limit the wait for a busy machine.
timeouts=conformance/utils/config/timeout.go
edit $timeouts 's/(RequestTimeout:).*/\1 time.Second,/'
edit $timeouts 's/(PokeInterval:).*/\1 20 * time.Millisecond,/'
edit $timeouts 's/(PokeTimeout:).*/\1 time.Minute,/'
edit $timeouts 's/(NamespacesMustBeReady:).*/\1 15 * time.Minute,/'

# Without SCTP in the kernel, which the nodes share with the suite, no pod would become ready, and a test of several protocols would
# end at its first SCTP probe. So the SCTP servers pause, and each SCTP probe is a subtest that is skipped.
edit conformance/base/manifests.yaml 's|/agnhost porter|& \|\| exec /agnhost pause|'
edit conformance/utils/kubernetes/helper.go '/^func PokeServer\(/a if skipped(t, protocol) { return }'
cat >conformance/utils/kubernetes/sctp.go <<'END'
package kubernetes

import (
	"syscall"
	"testing"
)

func skipped(t *testing.T, protocol string) bool {
	if protocol != "sctp" {
		return false
	}
	socket, err := syscall.Socket(syscall.AF_INET, syscall.SOCK_STREAM, syscall.IPPROTO_SCTP)
	if err == nil {
		syscall.Close(socket)
		return false
	}
	t.Run("SCTP", func(t *testing.T) { t.Skip(err) })
	return true
}
END
