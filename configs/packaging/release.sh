#!/usr/bin/env bash
# Usage: configs/packaging/release.sh VERSION OS/ARCH...
# Builds an archive for each platform, deb and rpm packages for Linux, and SHA256SUMS, in dist/release.
# `make release` runs it from the repository root, after it has built the web app. Needs GNU tar, coreutils and zip.
set -euo pipefail
umask 022
version=$1
shift
for program in tar zip sha256sum; do
  command -v $program >/dev/null || { echo "Install $program and run make again" >&2; exit 1; }
done
export GO=${GO:-go}
# Files get the time of the commit, so that building it again gives the same checksums.
SOURCE_DATE_EPOCH=${SOURCE_DATE_EPOCH:-$(git log -1 --format=%ct)}
export SOURCE_DATE_EPOCH TZ=UTC LC_ALL=C

# The documentation, and every file that it links to.
documents=(README.md CHANGELOG.md CONTRIBUTING.md DESIGN.md SECURITY.md docs configs bench/README.md bench/results
  client/example_test.go client/ts/examples fleet/atlas/NOTICE test/vendorexport/layouts/README.md)

out=$PWD/dist/release
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
rm -rf "$out"
mkdir -p "$out" "$work/documents"
cp -R --parents "${documents[@]}" "$work/documents"
find "$work/documents" -exec touch -d "@$SOURCE_DATE_EPOCH" {} +

for platform; do
  os=${platform%/*} arch=${platform#*/}
  name=tradepost_${version}_${os}_$arch
  files=$work/$name
  echo "== $name"
  GOOS=$os GOARCH=$arch "$GO" build -ldflags "-s -w -X main.version=$version" -o "$files/" ./cmd/tradepost
  GOOS=$os GOARCH=$arch configs/packaging/notices.sh >"$files/THIRD_PARTY_NOTICES.txt"
  cp -R "$work/documents/." "$files"
  find "$files" -exec touch -d "@$SOURCE_DATE_EPOCH" {} +
  if [ "$os" = windows ]; then
    (cd "$work" && find "$name" | sort | zip -qX "$out/$name.zip" -@)
  else
    tar -C "$work" --sort=name --owner=0 --group=0 --numeric-owner -czf "$out/$name.tar.gz" "$name"
  fi
  if [ "$os" = linux ]; then
    for kind in deb rpm; do
      PACKAGE_VERSION=$version PACKAGE_ARCH=$arch PACKAGE_FILES=$files PACKAGE_DOCUMENTS=$work/documents \
        "$GO" run github.com/goreleaser/nfpm/v2/cmd/nfpm@v2.48.0 package -f configs/packaging/nfpm.yaml -p $kind -t "$out"
    done
  fi
done

cd "$out"
sha256sum tradepost* | tee SHA256SUMS
