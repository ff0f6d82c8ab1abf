#!/bin/sh
# Runs the {{.Role}} of {{.Node.Site}} in a container, with this directory as {{.Etc}}. ENGINE=podman takes another engine.
set -eu
image=${1:?name the image, as {{.Image}}:VERSION}
cd "$(dirname "$0")"
{{if .TLS}}{{template "certificate.sh" -}}
chgrp 65532 web.crt web.key || { echo "run this as root: the image's group must be given the key" >&2; exit 1; }
chmod 0640 web.crt web.key
{{end -}}
chmod a+rX . tradepost.yaml # the image's user owns nothing here
run() { "${ENGINE:-docker}" run --network host -v tradepost:{{.Dir}} -v "$PWD":{{.Etc}}:ro "$@" --config {{.Config}}; }
run --rm -i "$image" join - --role {{.Role}} <join.txt
run -d --name tradepost --restart unless-stopped "$image" serve
