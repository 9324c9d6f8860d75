/** Defaults that the command needs without a router. The others are in `router/config/config.ts`. */

/** TCP and UDP: Weave's own. */
export const defaultPort = 6783;
/** TCP, of the host only: Weave's own. */
export const defaultMetricsPort = 6782;
/** TCP, of the host only: the one beside Weave's own and the kernel's path. */
export const defaultMapPort = 6785;
/** In bytes. Fits an underlay of 1,500 bytes after adding `tunnelBytes`, and equals Weave Net's default. */
export const defaultMtu = 1_376;
/** 1,048,576 addresses that few sites use; Weave's own, so that habits and firewall rules fit. */
export const defaultRange = "10.32.0.0/12";
export const defaultStateDirectory = "/var/lib/weave";

/** Headers and seals around a frame on the underlay, relays included: the underlay's MTU less the containers'. */
export const tunnelBytes = 124;
