{{- define "tradepost.labels" -}}
{app.kubernetes.io/name: tradepost, app.kubernetes.io/instance: {{ .Release.Name | quote }}}
{{- end }}

{{- define "tradepost.pods" -}}
{{ if eq .Values.role "replica" }}1{{ else }}{{ .Values.masters }}{{ end }}
{{- end }}

{{- define "tradepost.joinSecret" -}}
{{ .Values.joinSecret | default (print .Release.Name "-join") }}
{{- end }}
