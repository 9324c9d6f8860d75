/** Defaults that several places need. The defaults of the other options of `weave launch` are in launch-options.ts. */

/** The TCP and UDP port on which hosts connect to each other. Weave Net uses the same number. */
export const defaultPort = 6783;
/** The TCP port of the Prometheus metrics, on loopback only. Weave Net uses the same number. */
export const defaultMetricsPort = 6782;
/** The TCP port, on loopback only, on which the Kubernetes agent answers kubelet's probes. */
export const agentProbePort = 6781;
/** The TCP port of the web map, on loopback only. It follows the ports of the mesh (6783) and the fast path (6784). */
export const defaultMapPort = 6785;
/**
 * The containers' MTU in bytes. It equals Weave Net's default, and fits an IPv4 underlay with an MTU of 1,450 after
 * `directTunnelBytes` are added.
 */
export const defaultMtu = 1_376;
/**
 * The mesh's address range: 524,288 addresses that few sites use.
 * It is the lower half of Weave Net's 10.32.0.0/12, so firewall rules for that range
 * still fit. The upper half contains the pods (10.42.0.0/16) and the Services (10.43.0.0/16) of k3s.
 */
export const defaultRange = "10.32.0.0/13";
export const defaultStateDirectory = "/var/lib/weave";
export const defaultLogFile = "/var/log/weave/router.log";
export const defaultCniDirectories = { binDir: "/opt/cni/bin", confDir: "/etc/cni/net.d" } as const;
/** An invitation admits one host within an hour. */
export const defaultInvitation = { uses: 1, hours: 1 } as const;
/** The maximum number of hosts that an invitation can admit. It equals the maximum size of a mesh. */
export const usesMax = 4_096;
/** The expiry time that marks an invitation as never expiring, in seconds since 1970. */
export const neverExpires = 0xffff_ffff;

/**
 * The tunnel's overhead per frame in bytes: headers and authentication tags, including those for a relay.
 * The containers' MTU plus this overhead should fit the underlay's MTU.
 */
export const tunnelBytes = 124;
/**
 * The tunnel's overhead per frame on a direct path in bytes, by the underlay's IP family: the IP and UDP headers,
 * the header and authentication tag of a compact datagram, and the inner Ethernet header.
 */
export const directTunnelBytes = { ipv4: 74, ipv6: 94 } as const;
