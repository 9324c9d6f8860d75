// Caddy with the plugin caddy-docker-proxy, whose module has no main package. discovery-client.sh builds it.
package main

import (
	caddycmd "github.com/caddyserver/caddy/v2/cmd"
	_ "github.com/caddyserver/caddy/v2/modules/standard"
	_ "github.com/lucaslorentz/caddy-docker-proxy/v2"
)

func main() {
	caddycmd.Main()
}
