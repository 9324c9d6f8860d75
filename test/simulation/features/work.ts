/** The commands that users give to the features of a host. */
import type { Millis } from "../../../base/time.ts";

export type FeatureWork = { readonly host: number } & (
  | { readonly kind: "create-network" | "remove-network"; readonly network: string }
  | {
      readonly kind: "start-container";
      readonly container: string;
      readonly network: string;
      readonly name: string;
      readonly app: string;
      /** The container marks its name as a service. */
      readonly isService?: boolean;
    }
  | { readonly kind: "stop-container"; readonly container: string }
  /** Containers with the label `to` accept connections only from those with the label `from`. */
  | { readonly kind: "apply-policy"; readonly policy: string; readonly to: string; readonly from: string }
  | { readonly kind: "withdraw-policy"; readonly policy: string }
  | { readonly kind: "add-route" | "remove-route"; readonly destination: string }
  | { readonly kind: "approve-route" | "revoke-route"; readonly destination: string; readonly gateway: number }
  | { readonly kind: "bridge" | "unbridge"; readonly port: string; readonly network: string }
  | { readonly kind: "unplug"; readonly port: string; readonly forMs: Millis }
  | { readonly kind: "publish"; readonly name: string; readonly port: number; readonly masquerade: boolean }
  | { readonly kind: "unpublish"; readonly port: number }
  | {
      readonly kind: "approve-port" | "revoke-port";
      readonly name: string;
      readonly port: number;
      readonly gateway: number;
    }
  | { readonly kind: "expose" | "hide" }
  /** The kernel refuses all changes of declared state. */
  | { readonly kind: "refuse-rules"; readonly forMs: Millis }
  /** A policy changes faster than the kernel takes it, so the router is never idle. */
  | { readonly kind: "churn"; readonly to: string; readonly forMs: Millis }
);

/** Few of each, so that users get in each other's way. */
export const networkNames = ["red", "green", "blue"];
export const containerNames = ["web", "db", "cache"];
export const policyNames = ["first", "second"];
export const churningPolicy = "churning";
export const publishedPorts = [80, 443];
export const destinations = ["192.168.1.0/24", "192.168.2.0/24"];
