# shellcheck shell=sh disable=SC2034
# Each step of a release sources this file. It checks the argument DIR and the tag, and derives all URLs from the
# workflow's variables (deploy/README.md), so that a fork publishes to its own repository and registry.
fail() {
  printf '%s: %s\n' "${0##*/}" "$2" >&2
  exit "$1"
}

[ $# = 1 ] || fail 64 "specify one directory for the release files. See deploy/README.md"
out=$(readlink -m "$1")
cd "$(dirname "$0")/../.." || exit
PATH=$PWD/build/release-programs:$PWD/build/kubernetes-clients:$PATH

: "${GITHUB_SERVER_URL:?set it to the URL of the server}" "${GITHUB_REPOSITORY:?set it to OWNER/NAME}"
# A release candidate and its release can come from one commit, so the sources have only the final version.
final_version=$(sed -n 's/^  "version": "\(.*\)",/\1/p' package.json)
tag=${GITHUB_REF_NAME:-v$final_version}
echo "$tag" | grep -qxE 'v[0-9]+\.[0-9]+\.[0-9]+(-rc\.[1-9][0-9]*)?' || fail 65 "the tag $tag is not of the form v1.2.3 or v1.2.3-rc.1"
version=${tag#v}
[ "${version%-rc.*}" = "$final_version" ] || fail 65 "the tag is $tag, but package.json has version $final_version"
for key in version appVersion; do
  grep -qxF "$key: $final_version" deploy/helm/weave/Chart.yaml || fail 65 "the tag is $tag, but Chart.yaml has a different $key"
done
case $(grep -m 1 '^## ' CHANGELOG.md) in
  '## Unreleased' | "## $final_version" | "## $final_version "*) ;;
  *) fail 65 "the tag is $tag, but CHANGELOG.md begins with neither $final_version nor Unreleased" ;;
esac
if [ "$version" = "$final_version" ]; then is_candidate=false; else is_candidate=true; fi

repository=$GITHUB_SERVER_URL/$GITHUB_REPOSITORY
identity=$repository/.github/workflows/release.yml@refs/tags/$tag
registry=${REGISTRY:-}
[ -n "$registry" ] ||
  fail 78 "set the REGISTRY repository variable to the container registry's host name. See deploy/README.md"
image=$(echo "$registry/$GITHUB_REPOSITORY" | tr '[:upper:]' '[:lower:]')
chart=$image/charts/weave

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# Prints the OIDC issuer of the workflow's identity tokens (their claim `iss`). Prints nothing outside a workflow.
token_issuer() {
  [ -z "${GITHUB_RUN_ID:-}" ] || : "${ACTIONS_ID_TOKEN_REQUEST_URL:?give the job the permission id-token: write}"
  [ -n "${ACTIONS_ID_TOKEN_REQUEST_URL:-}" ] || return 0
  echo "Authorization: Bearer $ACTIONS_ID_TOKEN_REQUEST_TOKEN" |
    curl --fail --silent --show-error --header @- --output "$work/token" "$ACTIONS_ID_TOKEN_REQUEST_URL&audience=issuer"
  jq --exit-status --raw-output '.value | split(".")[1] | gsub("-"; "+") | gsub("_"; "/") | @base64d | fromjson | .iss' "$work/token"
}

# Logs skopeo, helm and cosign in to the registry. The credentials are in $work, which is removed when the script ends.
log_in_to_registry() {
  export DOCKER_CONFIG="$work" REGISTRY_AUTH_FILE="$work/config.json" HELM_REGISTRY_CONFIG="$work/config.json"
  echo "${GITHUB_TOKEN:?}" | skopeo login --username "${GITHUB_ACTOR:?}" --password-stdin "$registry" ||
    fail 69 "cannot log in to $registry. Check the REGISTRY repository variable"
}

# digest_of REFERENCE: prints the digest of an image's manifest. REFERENCE is in skopeo's notation.
digest_of() {
  skopeo inspect --raw "$1" >"$work/manifest"
  skopeo manifest-digest "$work/manifest"
}
