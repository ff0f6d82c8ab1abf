apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ .Release.Name }}
  labels: {{ include "tradepost.labels" . }}
data:
  tradepost.yaml: |
    {{- $fixed := dict "behind_proxy" true "listen" (dict "sync" ":7400" "raft" ":7401" "http" ":8400") }}
    {{- merge $fixed .Values.settings | toYaml | nindent 4 }}
