# Configuration for the {{.Role}} of {{.Node.Site}}. `tradepost node config schema` lists all settings.
dir: {{.Dir}}
city: {{printf "%q" .Node.City}}
{{- if .Node.URL}}
web_address: {{printf "%q" .Node.URL}}
{{- end}}
{{- if .TLS}}
web_cert: {{.Etc}}/web.crt # the install scripts expect both files in their own directory
web_key: {{.Etc}}/web.key
listen:
  http: ":{{.Port}}"
{{- else}}
listen:
  http: 127.0.0.1:{{.Port}} # behind a local proxy that terminates TLS
{{- end}}
{{- if .Node.Master}}
  sync: ":7400"
  raft: ":7401"
advertise: # addresses that other nodes connect to
  sync: {{printf "%q" .Sync}}
  raft: {{printf "%q" .Raft}}
{{- end}}
