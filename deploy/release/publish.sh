#!/bin/sh
# publish.sh DIR: creates the release of the tag, with the files of DIR. It is a draft until all files are there, so
# users never see half a release. Then it replaces dnf's index, unless the tag is a release candidate.
set -eu
. "$(dirname "$0")/context.sh"
releases=${GITHUB_API_URL:?}/repos/$GITHUB_REPOSITORY/releases
: "${GITHUB_TOKEN:?}"

# api METHOD URL CONTENT-TYPE FILE: sends the file, and leaves the answer in $work/answer.
api() {
  : >"$work/answer"
  echo "Authorization: Bearer $GITHUB_TOKEN" |
    curl --fail-with-body --silent --show-error --header @- --request "$1" --header "Content-Type: $3" \
      --data-binary "@$4" --output "$work/answer" "$2" ||
    fail 69 "$1 $2 failed: $(cat "$work/answer"). If an earlier run left a draft, delete it"
}

# publish TAG FOLDER NOTES IS-PRERELEASE: creates a draft release, uploads the files of FOLDER, and publishes the draft.
publish() {
  jq --null-input --arg tag "$1" --arg notes "$3" --argjson prerelease "$4" \
    '{tag_name: $tag, name: $tag, body: $notes, draft: true, prerelease: $prerelease}' >"$work/request"
  api POST "$releases" application/json "$work/request"
  id=$(jq --exit-status .id "$work/answer")
  uploads=$(jq --exit-status --raw-output '.upload_url | split("{")[0]' "$work/answer")
  for file in "$2"/*; do
    echo "uploading ${file##*/}"
    api POST "$uploads?name=${file##*/}" application/octet-stream "$file"
  done
  echo '{"draft": false}' >"$work/request"
  api PATCH "$releases/$id" application/json "$work/request"
  echo "published $repository/releases/tag/$1"
}

# Succeeds if the tag $1 has a release that is not a draft. Leaves the API's response in $work/answer.
is_published() {
  (api GET "$releases/tags/$1" application/json /dev/null) 2>/dev/null && jq --exit-status '.draft | not' "$work/answer" >/dev/null
}

# If an earlier run has published the release, skip it and continue with dnf's index.
notes=$(cat "$out/notes.md")
if is_published "$tag"; then echo "$tag is already published"; else publish "$tag" "$out/files" "$notes" "$is_candidate"; fi

# Hosts must not be offered a candidate. apt follows the latest release, which is never a prerelease, and dnf keeps its index.
if $is_candidate; then exit; fi

# dnf reads repodata/repomd.xml, and a release has no folders. So the index is a release with the tag repodata.
if is_published repodata; then api DELETE "$releases/$(jq .id "$work/answer")" application/json /dev/null; fi
publish repodata "$out/repodata" "The index from which dnf installs $tag. Do not delete it." true
