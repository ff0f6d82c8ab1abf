#!/bin/sh
# Joins this machine as the {{.Role}} of {{.Node.Site}}, under systemd. Run it as root, with the binary installed at {{.Program}}.
set -eu
cd "$(dirname "$0")"
if [ -e {{.Dir}}/node.json ]; then
	echo "{{.Dir}} already contains a node; if it is this node, run: systemctl enable --now tradepost" >&2
	exit 1
fi
{{if .TLS}}{{template "certificate.sh"}}{{end -}}
systemd-sysusers "$PWD/tradepost.sysusers"
install -D -b -m 0644 tradepost.yaml {{.Config}}
{{if .TLS -}}
install -b -m 0640 -g {{.User}} web.crt web.key {{.Etc}}
{{end -}}
install -d -m 0700 -o {{.User}} -g {{.User}} {{.Dir}}
systemctl list-unit-files tradepost.service | grep -q '^tradepost' || install -D -m 0644 tradepost.service /etc/systemd/system/tradepost.service
runuser -u {{.User}} -- {{.Program}} join - --config {{.Config}} <join.txt
systemctl daemon-reload
systemctl enable --now tradepost
