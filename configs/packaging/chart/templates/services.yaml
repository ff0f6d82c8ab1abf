apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}
  labels: {{ include "tradepost.labels" . }}
spec:
  selector: {{ include "tradepost.labels" . }}
  sessionAffinity: ClientIP  # a session is valid on one node only
  ports: [{name: http, port: 8400}]
---
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}-nodes
  labels: {{ include "tradepost.labels" . }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true  # masters are ready only after they have found each other
  selector: {{ include "tradepost.labels" . }}
  ports: [{name: sync, port: 7400}, {name: raft, port: 7401}]
{{- if .Values.external.domain }}
{{- range until (include "tradepost.pods" . | int) }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $.Release.Name }}-{{ . }}
  labels: {{ include "tradepost.labels" $ }}
spec:
  type: {{ $.Values.external.type }}
  publishNotReadyAddresses: true
  selector: {statefulset.kubernetes.io/pod-name: {{ $.Release.Name }}-{{ . }}}
  ports: [{name: sync, port: 7400}]
{{- end }}
{{- end }}
