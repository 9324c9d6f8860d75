/** Drawn policies are as an API server takes them. `weave apply` refuses those with a part that has no effect. */
import type { PolicySpec } from "../../api/policy-types.ts";
import { WeaveError } from "../../base/error.ts";
import { readManifest } from "../../features/policy/objects/manifest.ts";

/** Removes the rules of a direction that does not count, and then leaves out the manifests that still have an ineffective part. */
export function applicable<Manifest extends { readonly kind: string; readonly spec?: object }>(
  manifests: readonly Manifest[],
): readonly Manifest[] {
  return manifests
    .map((manifest) =>
      manifest.kind === "NetworkPolicy" ? { ...manifest, spec: counting(manifest.spec ?? {}) } : manifest,
    )
    .filter(hasEffect);
}

function counting({ ingress, egress, ...spec }: PolicySpec): PolicySpec {
  const types = spec.policyTypes ?? (egress?.length ? ["Ingress", "Egress"] : ["Ingress"]);
  return {
    ...spec,
    ...(ingress && types.includes("Ingress") && { ingress }),
    ...(egress && types.includes("Egress") && { egress }),
  };
}

function hasEffect(manifest: object): boolean {
  try {
    readManifest(manifest);
    return true;
  } catch (error) {
    if (error instanceof WeaveError && error.code === "FIELD_INVALID") return false;
    throw error;
  }
}
