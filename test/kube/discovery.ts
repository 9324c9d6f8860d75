/** API discovery, which kubectl needs before it sends objects. It lists the kinds that our manifests create. */

const admission = ["ValidatingAdmissionPolicy", "ValidatingAdmissionPolicyBinding"];
const kinds: Readonly<Record<string, readonly string[]>> = {
  v1: ["Namespace", "Node", "ServiceAccount", "ConfigMap"],
  "apps/v1": ["DaemonSet", "Deployment"],
  "admissionregistration.k8s.io/v1": admission,
  "coordination.k8s.io/v1": ["Lease"],
  "networking.k8s.io/v1": ["NetworkPolicy"],
  "rbac.authorization.k8s.io/v1": ["ClusterRole", "ClusterRoleBinding", "Role", "RoleBinding"],
};
const ofTheCluster = ["Namespace", "Node", "ClusterRole", "ClusterRoleBinding", ...admission];

/** The answer at a path of discovery; undefined: it is none. */
export function discovered(path: string): object | undefined {
  if (path === "/api") return { kind: "APIVersions", versions: ["v1"] };
  if (path === "/apis") return { kind: "APIGroupList", apiVersion: "v1", groups: Object.keys(kinds).flatMap(groupOf) };
  const groupVersion = path.replace(/^\/apis?\//, "");
  const resources = kinds[groupVersion]?.map((kind) => ({
    name: `${kind.toLowerCase()}s`.replace(/ys$/, "ies"),
    singularName: kind.toLowerCase(),
    kind,
    namespaced: !ofTheCluster.includes(kind),
    verbs: ["create", "delete", "get", "list", "patch", "update", "watch"],
  }));
  return resources && { kind: "APIResourceList", apiVersion: "v1", groupVersion, resources };
}

function groupOf(groupVersion: string): readonly object[] {
  const [name = "", version] = groupVersion.split("/");
  if (version === undefined) return [];
  return [{ name, versions: [{ groupVersion, version }], preferredVersion: { groupVersion, version } }];
}
