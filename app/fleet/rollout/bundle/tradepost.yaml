# The {{.Role}} of {{.Node.Site}}. `tradepost node config schema` shows what else can be said.
dir: {{.Dir}}
city: {{printf "%q" .Node.City}}
{{- if .Node.URL}}
web_address: {{printf "%q" .Node.URL}}
{{- end}}
{{- if .TLS}}
web_cert: {{.Etc}}/web.crt # the scripts take these two from their own directory
web_key: {{.Etc}}/web.key
listen:
  http: ":{{.Port}}"
{{- else}}
listen:
  http: 127.0.0.1:{{.Port}} # behind a proxy on this machine that has TLS
{{- end}}
{{- if .Node.Master}}
  sync: ":7400"
  raft: ":7401"
advertise: # where other nodes reach this one
  sync: {{printf "%q" .Sync}}
  raft: {{printf "%q" .Raft}}
{{- end}}
