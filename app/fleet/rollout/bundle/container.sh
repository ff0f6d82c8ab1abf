#!/bin/sh
# Runs the {{.Role}} of {{.Node.Site}} in a container, with this directory mounted at {{.Etc}}. Set ENGINE=podman to use Podman.
set -eu
image=${1:?pass the image name, for example {{.Image}}:VERSION}
cd "$(dirname "$0")"
{{if .TLS}}{{template "certificate.sh" -}}
chgrp 65532 web.crt web.key || { echo "cannot give the container's group access to web.key: run this script as root" >&2; exit 1; }
chmod 0640 web.crt web.key
{{end -}}
chmod a+rX . tradepost.yaml # the container's user does not own these files
run() { "${ENGINE:-docker}" run --network host -v tradepost:{{.Dir}} -v "$PWD":{{.Etc}}:ro "$@" --config {{.Config}}; }
run --rm -i "$image" join - <join.txt
run -d --name tradepost --restart unless-stopped "$image" serve
