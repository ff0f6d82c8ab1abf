{{- $inside := printf "%s-nodes.%s.svc" .Release.Name .Release.Namespace }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ .Release.Name }}
  labels: {{ include "tradepost.labels" . }}
spec:
  serviceName: {{ .Release.Name }}-nodes
  replicas: {{ include "tradepost.pods" . }}
  podManagementPolicy: Parallel  # after an outage no master is ready until a second one is running
  minReadySeconds: 30            # lets a master catch up before the next one restarts
  selector:
    matchLabels: {{ include "tradepost.labels" . }}
  template:
    metadata:
      labels: {{ include "tradepost.labels" . }}
      annotations: {{ merge (dict "checksum/settings" (toJson .Values.settings | sha256sum)) .Values.podAnnotations | toJson }}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false  # service links would add TRADEPOST_ environment variables
      terminationGracePeriodSeconds: 60
      imagePullSecrets: {{ toJson .Values.imagePullSecrets }}
      nodeSelector: {{ toJson .Values.nodeSelector }}
      tolerations: {{ toJson .Values.tolerations }}
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch  # otherwise each start makes the keys group-readable, and the node refuses them
        seccompProfile: {type: RuntimeDefault}
      {{- with .Values.spreadBy }}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: {{ . }}
              labelSelector:
                matchLabels: {{ include "tradepost.labels" $ }}
      {{- end }}
      containers:
        - name: tradepost
          image: {{ required "image is required: set it to the image built by `make image`, for example registry.example.com/tradepost:TAG" .Values.image | quote }}
          args:
            - serve
            - --await-node
            - --join-file=/etc/tradepost-join/$(POD)
          env:
            - {name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            # Not flags of serve, because init and doctor need them too.
            - {name: TRADEPOST_ADVERTISE_SYNC, value: "$(POD).{{ .Values.external.domain | default $inside }}:7400"}
            - {name: TRADEPOST_ADVERTISE_RAFT, value: "$(POD).{{ $inside }}:7401"}
            - {name: TRADEPOST_CONFIG, value: /etc/tradepost/tradepost.yaml}
            - {name: TRADEPOST_DIR, value: /var/lib/tradepost/node}  # the volume root is group-accessible
          ports:
            - {name: http, containerPort: 8400}
            - {name: sync, containerPort: 7400}
            - {name: raft, containerPort: 7401}
          # A new master fetches all records before it opens its ports.
          startupProbe: {httpGet: {path: /livez, port: http}, periodSeconds: 5, failureThreshold: 720}
          livenessProbe: {httpGet: {path: /livez, port: http}, timeoutSeconds: 5, failureThreshold: 6}
          # A branch has one pod, which users must reach even when it is unavailable, to enter an extension code.
          readinessProbe: {httpGet: {path: {{ if eq .Values.role "replica" }}/livez{{ else }}/readyz{{ end }}, port: http}, periodSeconds: 5, timeoutSeconds: 5}
          resources: {{ toJson .Values.resources }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /var/lib/tradepost}
            - {name: tmp, mountPath: /tmp}
            - {name: settings, mountPath: /etc/tradepost}
            - {name: join, mountPath: /etc/tradepost-join}
            {{- if .Values.filesSecret }}
            - {name: files, mountPath: /etc/tradepost-files}
            {{- end }}
      volumes:
        - {name: tmp, emptyDir: {}}
        - {name: settings, configMap: {name: {{ .Release.Name }}}}
        - {name: join, secret: {secretName: {{ include "tradepost.joinSecret" . }}, optional: true}}
        {{- with .Values.filesSecret }}
        - {name: files, secret: {secretName: {{ . }}}}
        {{- end }}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources: {requests: {storage: {{ .Values.storage.size }}}}
        {{- with .Values.storage.className }}
        storageClassName: {{ . }}
        {{- end }}
