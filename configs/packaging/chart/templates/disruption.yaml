{{- if gt (include "tradepost.pods" . | int) 1 }}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ .Release.Name }}
  labels: {{ include "tradepost.labels" . }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{ include "tradepost.labels" . }}
{{- end }}
