// Stands in front of agnhost, which needs several times as long to start. The tests of NetworkPolicy run `agnhost connect` more
// than ten thousand times.
package main

import (
	"os"
	"syscall"

	"k8s.io/kubernetes/test/images/agnhost/connect"
)

func main() {
	if len(os.Args) < 2 || os.Args[1] != "connect" {
		panic(syscall.Exec("/agnhost-whole", os.Args, os.Environ()))
	}
	connect.CmdConnect.SetArgs(os.Args[2:])
	if connect.CmdConnect.Execute() != nil {
		os.Exit(1)
	}
}
