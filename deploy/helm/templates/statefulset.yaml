{{- include "odradek.checks" . -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ include "odradek.name" . }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{- include "odradek.labels" . | nindent 4 }}
spec:
  replicas: {{ .Values.nodes }}
  serviceName: {{ include "odradek.name" . }}-nodes
  # No node is ready before a majority of the voters runs. An update still replaces one pod at a time.
  podManagementPolicy: Parallel
  {{- $strategy := merge (deepCopy .Values.updateStrategy) (dict "type" "RollingUpdate") }}
  {{- if eq $strategy.type "RollingUpdate" }}
    {{- /* If the API server filled in this default, no upgrade could remove it, and OnDelete would be refused. */}}
    {{- $strategy = merge $strategy (dict "rollingUpdate" (dict "partition" 0)) }}
  {{- end }}
  updateStrategy: {{ toJson $strategy }}
  selector:
    matchLabels: {{- include "odradek.selector" . | nindent 6 }}
  template:
    metadata:
      labels: {{- merge (include "odradek.selector" . | fromYaml) .Values.podLabels | toYaml | nindent 8 }}
      annotations: {{- toYaml .Values.podAnnotations | nindent 8 }}
    spec:
      automountServiceAccountToken: false
      # A Service named kafka would otherwise set KAFKA_* variables.
      enableServiceLinks: false
      # After the 5 seconds of preStop, a node hands over its partitions, and then flushes its logs.
      terminationGracePeriodSeconds: 125
      securityContext: {{- toYaml .Values.podSecurityContext | nindent 8 }}
      {{- with .Values.image.pullSecrets }}
      imagePullSecrets:
        {{- range . }}
        - name: {{ quote . }}
        {{- end }}
      {{- end }}
      {{- range $key, $value := pick .Values "nodeSelector" "tolerations" "priorityClassName" }}
      {{- with $value }}
      {{ $key }}: {{ toJson . }}
      {{- end }}
      {{- end }}
      affinity:
        podAntiAffinity:
          {{- if eq .Values.spread "required" }}
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {{- include "odradek.selector" . | nindent 18 }}
          {{- end }}
          preferredDuringSchedulingIgnoredDuringExecution:
            {{- range list "kubernetes.io/hostname" "topology.kubernetes.io/zone" }}
            - weight: 100
              podAffinityTerm:
                topologyKey: {{ . }}
                labelSelector:
                  matchLabels: {{- include "odradek.selector" $ | nindent 20 }}
            {{- end }}
      containers:
        - name: odradek
          {{- with .Values.image }}
          image: {{ required "Set image.repository to the image that you have built and pushed." .repository }}:{{ .tag | default $.Chart.AppVersion }}
          imagePullPolicy: {{ .pullPolicy }}
          {{- end }}
          command:
            - bash
            - -c
            - | {{- .Files.Get "start.sh" | trim | nindent 14 }}
            - start.sh
          args: {{- include "odradek.arguments" . | trim | nindent 12 }}
          env:
            - { name: POD_NAME, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - { name: POD_DOMAIN, value: {{ include "odradek.domain" . }} }
            - { name: VOTERS, value: {{ quote .Values.voters }} }
            - { name: PROTOCOL, value: {{ include "odradek.protocol" . }} }
            {{- if .Values.maintenance }}
            - { name: MAINTENANCE, value: 'true' }
            {{- end }}
            {{- if .Values.logins.secret }}
            - { name: ODRADEK_USERS_DIR, value: /etc/odradek/logins }
            {{- end }}
            {{- with and .Values.registry.enabled .Values.registry.secret }}
            - name: KAFKA_ODRADEK_SCHEMA_REGISTRY_USERS
              valueFrom: { secretKeyRef: { name: {{ quote . }}, key: users } }
            {{- end }}
            {{- with and .Values.console.enabled .Values.console.secret }}
            - name: KAFKA_ODRADEK_CONSOLE_PASSWORD
              valueFrom: { secretKeyRef: { name: {{ quote . }}, key: password } }
            {{- end }}
            {{- with and .Values.external.enabled .Values.external }}
            - name: EXTERNAL_HOST
              {{- if .host }}
              value: {{ quote .host }}
              {{- else }}
              valueFrom: { fieldRef: { fieldPath: status.hostIP } }
              {{- end }}
            {{- if eq .type "NodePort" }}
            - { name: FIRST_NODE_PORT, value: {{ quote .firstNodePort }} }
            {{- end }}
            {{- end }}
            {{- with .Values.env }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          ports:
            - { name: kafka, containerPort: 9092 }
            - { name: controller, containerPort: 9093 }
            - { name: metrics, containerPort: 9404 }
            {{- range $name, $port := dict "external" 9094 "registry" 8081 "console" 9080 }}
            {{- if (get $.Values $name).enabled }}
            - { name: {{ $name }}, containerPort: {{ $port }} }
            {{- end }}
            {{- end }}
          # The Services lead to a pod for a moment after its deletion. The action `sleep` would need Kubernetes 1.30.
          lifecycle:
            preStop:
              exec: { command: [sleep, '5'] }
          # start.sh may wait for other voters, or for the end of maintenance.
          startupProbe:
            httpGet: { path: /live, port: metrics }
            periodSeconds: 2
            timeoutSeconds: 10
            failureThreshold: 1000000
          # A node is live also while it recovers its logs or waits for a quorum.
          livenessProbe:
            httpGet: { path: /live, port: metrics }
            periodSeconds: 10
            timeoutSeconds: 10
            failureThreshold: 12
          # A node becomes ready when it is in sync, and stops being so while no other replica could be spared without it.
          readinessProbe:
            httpGet: { path: /ready, port: metrics }
            {{- if gt (int .Values.voters) 1 }}
            initialDelaySeconds: {{ .Values.dnsCacheSeconds }}
            {{- end }}
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 3
          resources: {{- toYaml .Values.resources | nindent 12 }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          terminationMessagePolicy: FallbackToLogsOnError
          volumeMounts:
            - { name: data, mountPath: /var/lib/odradek }
            - { name: tmp, mountPath: /tmp }
            {{- range $name, $option := pick .Values "tls" "logins" }}
            {{- if $option.secret }}
            - { name: {{ $name }}, mountPath: /etc/odradek/{{ $name }}, readOnly: true }
            {{- end }}
            {{- end }}
      volumes:
        - { name: tmp, emptyDir: { medium: Memory, sizeLimit: 64Mi } }
        {{- range $name, $option := pick .Values "tls" "logins" }}
        {{- with $option.secret }}
        - { name: {{ $name }}, secret: { secretName: {{ quote . }} } }
        {{- end }}
        {{- end }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
        annotations:
          # Kubernetes refuses any change here. That keeps the voters also where `helm template` renders the chart.
          odradek/voters: {{ include "odradek.voters" . }}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests:
            storage: {{ .Values.storage.size }}
