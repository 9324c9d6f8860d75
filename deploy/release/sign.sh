#!/bin/sh
# sign.sh DIR: signs what build.sh made in DIR, and runs none of it. SIGNING_KEY signs the repositories for apt and dnf.
# In a workflow, cosign also signs SHA256SUMS, which covers all files, with a certificate for the workflow's identity.
# DIR/notes.md gets the text of the release's page.
set -eu
. "$(dirname "$0")/context.sh"
files=$out/files

# Writes provenance.json: SLSA provenance version 1, as an in-toto statement.
write_provenance() {
  commit=$(git rev-parse HEAD)
  (cd "$files" && sha256sum -- *) >"$work/subjects"
  echo "${digest#sha256:}  $image" >>"$work/subjects"
  jq --raw-input --null-input --arg repository "$repository" --arg tag "$tag" --arg commit "$commit" \
    --arg builder "${issuer:+$identity}" --arg run "${GITHUB_RUN_ID:-}" '{
      _type: "https://in-toto.io/Statement/v1",
      subject: [inputs | split("  ") | {name: .[1], digest: {sha256: .[0]}}],
      predicateType: "https://slsa.dev/provenance/v1",
      predicate: {
        buildDefinition: {
          buildType: "\($repository)/blob/\($commit)/deploy/release/build.sh",
          externalParameters: {repository: $repository, tag: $tag},
          resolvedDependencies: [{uri: "git+\($repository)@refs/tags/\($tag)", digest: {gitCommit: $commit}}]
        },
        runDetails: (if $builder == "" then {builder: {id: "\($repository)#by-hand"}}
          else {builder: {id: $builder}, metadata: {invocationId: "\($repository)/actions/runs/\($run)"}} end)
      }
    }' "$work/subjects" >"$files/provenance.json"
}

write_notes() {
  options=''
  if $is_candidate; then
    options=" -s -- --version $version"
    printf '%s\n\n' 'This is a release candidate. A host that installs it will not receive updates until you run install.sh without `--version`.'
  fi
  cat <<END
On each host, as root:

    curl -fsSL $repository/releases/download/$tag/install.sh | sh$options

For [Kubernetes]($repository/blob/$tag/docs/guides/kubernetes.md): the chart is \`oci://$chart\`, the image \`$image:$version\`.
END
  [ -z "$issuer" ] || cat <<END

To verify downloads by hand:

    cosign verify-blob --new-bundle-format --bundle SHA256SUMS.sigstore.json --certificate-identity $identity --certificate-oidc-issuer $issuer SHA256SUMS
    sha256sum --check --ignore-missing SHA256SUMS
END
  awk '/^## / { section++; next } section == 1' CHANGELOG.md | sed "s|](docs/|]($repository/blob/$tag/docs/|g"
}

sh deploy/release/repositories.sh "$out" "$repository" "$version"
unset SIGNING_KEY
issuer=$(token_issuer)
digest=$(digest_of "oci:$out/image")
write_provenance
write_notes >"$out/notes.md"

sums=$files/SHA256SUMS
(cd "$files" && sha256sum -- *) >"$work/sums"
mv "$work/sums" "$sums"
[ -n "$issuer" ] || exit 0
set -- --new-bundle-format --bundle "$sums.sigstore.json" "$sums"
cosign sign-blob --yes "$@"
cosign verify-blob --certificate-identity "$identity" --certificate-oidc-issuer "$issuer" "$@"
