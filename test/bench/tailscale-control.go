// tailscale-control ADDRESS runs Tailscale's test control server at http://ADDRESS:9911, with a relay and a STUN server.
// It admits every node and approves every route. Tailscale's own cmd/testcontrol listens only on loopback and approves no exit node.
package main

import (
	"log"
	"net/http"
	"os"
	"testing"
	"time"

	"tailscale.com/tailcfg"
	"tailscale.com/tstest/integration"
	"tailscale.com/tstest/integration/testcontrol"
	"tailscale.com/types/key"
)

// outsideTests has the methods of a test that RunDERPAndSTUN calls.
type outsideTests struct{ testing.TB }

func (outsideTests) Helper()                           {}
func (outsideTests) Cleanup(func())                    {}
func (outsideTests) Logf(format string, args ...any)   { log.Printf(format, args...) }
func (outsideTests) Fatal(args ...any)                 { log.Fatal(args...) }
func (outsideTests) Fatalf(format string, args ...any) { log.Fatalf(format, args...) }

func configureNodes(server *testcontrol.Server) {
	approved, caching := map[key.NodePublic]bool{}, map[key.NodePublic]bool{}
	for range time.Tick(200 * time.Millisecond) {
		for _, node := range server.AllNodes() {
			if !approved[node.Key] && node.Hostinfo.Valid() && node.Hostinfo.RoutableIPs().Len() > 0 {
				server.SetSubnetRoutes(node.Key, node.Hostinfo.RoutableIPs().AsSlice())
				approved[node.Key] = true
			}
			// With its stored map of the network, a node can start while this server is off.
			if !caching[node.Key] {
				server.SetNodeCapMap(node.Key, tailcfg.NodeCapMap{tailcfg.NodeAttrCacheNetworkMaps: nil})
				caching[node.Key] = true
			}
		}
	}
}

func main() {
	endpoint := os.Args[1] + ":9911"
	server := &testcontrol.Server{
		DERPMap:         integration.RunDERPAndSTUN(outsideTests{}, log.Printf, os.Args[1]),
		DNSConfig:       &tailcfg.DNSConfig{Proxied: true},
		ExplicitBaseURL: "http://" + endpoint,
		MagicDNSDomain:  "bench.ts.net",
		AllOnline:       true,
	}
	go configureNodes(server)
	log.Fatal(http.ListenAndServe(endpoint, server))
}
