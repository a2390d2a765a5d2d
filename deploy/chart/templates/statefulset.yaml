{{- $name := include "runnel.name" . }}
{{- $pod := include "runnel.pod" . }}
{{- include "runnel.checkRollout" (dict "root" . "checksum" (sha256sum $pod)) }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels: {{- include "runnel.labels" . | nindent 4 }}
  annotations:
    checksum/pod: {{ sha256sum $pod | quote }}
spec:
  replicas: {{ int .Values.replicas }}
  serviceName: {{ $name }}-nodes
  # A node is ready only with a majority. OrderedReady would start one pod and wait for it forever, both in a new cluster and
  # after all pods were down. The price of Parallel is a rolling update that ignores pods that are down: see _rollout.tpl.
  podManagementPolicy: Parallel
  {{- if eq (.Values.updateStrategy | default "") "OnDelete" }}
  updateStrategy: {type: OnDelete, rollingUpdate: null}
  {{- else }}
  updateStrategy: {type: RollingUpdate}
  {{- end }}
  # Keep volumes: if the set is scaled down without a drain, they may be needed to restore quorum.
  persistentVolumeClaimRetentionPolicy: {whenDeleted: Retain, whenScaled: Retain}
  selector:
    matchLabels: {{- include "runnel.selector" . | nindent 6 }}
  template:
    {{- $pod }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources: {requests: {storage: {{ .Values.storage.size }}}}

{{- /* The pod template. It is named so that its checksum can show whether an upgrade restarts the pods. */}}
{{- define "runnel.pod" }}
{{- $name := include "runnel.name" . }}
    metadata:
      labels: {{- include "runnel.labelsWith" (list . .Values.podLabels) | nindent 8 }}
      annotations:
        checksum/settings: {{ .Values.settings | toJson | sha256sum }}
        {{- with .Values.podAnnotations }}{{ include "runnel.strings" . | nindent 8 }}{{ end }}
    spec:
      terminationGracePeriodSeconds: 60 # time to transfer leadership
      securityContext: {runAsNonRoot: true, runAsUser: 10001, runAsGroup: 10001, fsGroup: 10001, fsGroupChangePolicy: OnRootMismatch, seccompProfile: {type: RuntimeDefault}}
      automountServiceAccountToken: false
      {{- with include "runnel.serviceAccount" . }}
      serviceAccountName: {{ quote . }}
      {{- end }}
      {{- with .Values.imagePullSecrets }}
      imagePullSecrets: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.priorityClassName }}
      priorityClassName: {{ quote . }}
      {{- end }}
      {{- with .Values.nodeSelector }}
      nodeSelector: {{- include "runnel.strings" . | nindent 8 }}
      {{- end }}
      {{- with .Values.tolerations }}
      tolerations: {{- toYaml . | nindent 8 }}
      {{- end }}
      affinity: # two nodes on one machine would fail together
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {{- include "runnel.selector" . | nindent 20 }}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {{- include "runnel.selector" . | nindent 14 }}
      containers:
        - name: runnel
          image: {{ include "runnel.image" . }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          args: [server]
          env:
            - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            # From Kubernetes 1.35 on pods are labelled with the zone they run in; before, it may be empty.
            - {name: RUNNEL_ZONE, valueFrom: {fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}}}
            {{- $founders := list }}
            {{- range $n := until (int .Values.founders) }}
            {{- $founders = append $founders (printf "%s:7072" (include "runnel.host" (dict "root" $ "n" $n))) }}
            {{- end }}
            - {name: RUNNEL_JOIN, value: {{ join "," $founders | quote }}}
            - {name: RUNNEL_BOOTSTRAP_EXPECT, value: {{ int .Values.founders | quote }}}
            - {name: RUNNEL_REPLICATION, value: {{ int .Values.replication | quote }}}
            {{- range $listener, $port := dict "peer" 7072 "grpc" 7070 "http" 4567 "admin" 7071 }}
            - {name: RUNNEL_{{ upper $listener }}, value: "0.0.0.0:{{ $port }}"}
            - {name: RUNNEL_ADVERTISE_{{ upper $listener }}, value: "$(POD_NAME).{{ $name }}-nodes.{{ $.Release.Namespace }}.svc:{{ $port }}"}
            {{- end }}
            {{- with .Values.tls.peer }}
            - {name: RUNNEL_PEER_CA, value: /etc/runnel/peer/ca.crt}
            - {name: RUNNEL_PEER_CERT, value: /etc/runnel/peer/tls.crt}
            - {name: RUNNEL_PEER_KEY, value: /etc/runnel/peer/tls.key}
            {{- end }}
            {{- range $listener := list "http" "grpc" }}
            {{- if index $.Values.tls $listener }}
            - {name: RUNNEL_{{ upper $listener }}_TLS_CERT, value: /etc/runnel/{{ $listener }}/tls.crt}
            - {name: RUNNEL_{{ upper $listener }}_TLS_KEY, value: /etc/runnel/{{ $listener }}/tls.key}
            {{- end }}
            {{- end }}
            {{- if .Values.tls.operator }}
            - {name: RUNNEL_GRPC_TLS_CLIENT_CA, value: /etc/runnel/operator/ca.crt}
            {{- end }}
            {{- if .Values.tls.grpc }}
            - {name: RUNNEL_TLS_CA, value: /etc/runnel/grpc/tls.crt} # for commands run inside the container
            {{- end }}
            {{- with .Values.keyring }}
            - {name: RUNNEL_KEYRING, value: /etc/runnel/keyring/keyring.json}
            {{- end }}
            {{- if or .Values.deliveryTo .Values.deliveryClaim }}
            - {name: RUNNEL_DELIVERY_TO, value: {{ .Values.deliveryTo | default "/var/lib/delivery" | quote }}}
            {{- end }}
            {{- if .Values.serveBuckets }}
            - {name: RUNNEL_SERVE_BUCKETS, value: "on"}
            {{- end }}
            {{- $cloud := first (splitList "://" (.Values.deliveryTo | default "")) }}
            {{- with .Values.deliveryCredentials }}
            {{- if eq $cloud "azblob" }}
            - {name: AZURE_STORAGE_KEY, valueFrom: {secretKeyRef: {name: {{ quote . }}, key: credentials}}}
            {{- else }}
            - {name: {{ eq $cloud "gs" | ternary "GOOGLE_APPLICATION_CREDENTIALS" "AWS_SHARED_CREDENTIALS_FILE" }}, value: /etc/runnel/cloud/credentials}
            {{- end }}
            {{- end }}
            {{- with .Values.tierTo }}
            - {name: RUNNEL_TIER_TO, value: {{ quote . }}}
            {{- end }}
            {{- $tierCloud := first (splitList "://" (.Values.tierTo | default "")) }}
            {{- $tierSecret := .Values.tierCredentials }}
            {{- if and $tierSecret (not $tierCloud) }}{{ fail "tierCredentials requires tierTo" }}{{ end }}
            {{- if and $tierSecret .Values.deliveryCredentials (eq $tierCloud ($cloud | default "s3")) }}
            {{- if ne $tierSecret .Values.deliveryCredentials }}
            {{- fail "tierCredentials and deliveryCredentials must name the same Secret, because a node has one identity in each cloud" }}
            {{- end }}
            {{- $tierSecret = "" }}
            {{- end }}
            {{- with $tierSecret }}
            {{- if eq $tierCloud "azblob" }}
            - {name: AZURE_STORAGE_KEY, valueFrom: {secretKeyRef: {name: {{ quote . }}, key: credentials}}}
            {{- else }}
            - {name: {{ eq $tierCloud "gs" | ternary "GOOGLE_APPLICATION_CREDENTIALS" "AWS_SHARED_CREDENTIALS_FILE" }}, value: /etc/runnel/tier-cloud/credentials}
            {{- end }}
            {{- end }}
            {{- range $setting, $value := .Values.settings }}
            - {name: RUNNEL_{{ $setting | upper | replace "-" "_" }}, value: {{ include "runnel.string" $value | quote }}}
            {{- end }}
          ports:
            - {name: http, containerPort: 4567}
            - {name: grpc, containerPort: 7070}
            - {name: admin, containerPort: 7071}
            - {name: peer, containerPort: 7072}
          livenessProbe: {httpGet: {path: /healthz, port: admin}, periodSeconds: 10, timeoutSeconds: 5, failureThreshold: 6}
          readinessProbe: {httpGet: {path: /readyz, port: admin}, periodSeconds: 5, timeoutSeconds: 5}
          startupProbe: {httpGet: {path: /healthz, port: admin}, periodSeconds: 2, failureThreshold: 300}
          {{- with .Values.resources }}
          resources: {{- toYaml . | nindent 12 }}
          {{- end }}
          securityContext: {{- include "runnel.security" . | nindent 12 }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/runnel}
            {{- range $listener, $secret := .Values.tls }}
            {{- if $secret }}
            - {name: tls-{{ $listener }}, mountPath: /etc/runnel/{{ $listener }}, readOnly: true}
            {{- end }}
            {{- end }}
            {{- if .Values.keyring }}
            - {name: keyring, mountPath: /etc/runnel/keyring, readOnly: true}
            {{- end }}
            {{- if and .Values.deliveryCredentials (ne $cloud "azblob") }}
            - {name: cloud, mountPath: /etc/runnel/cloud, readOnly: true}
            {{- end }}
            {{- if and $tierSecret (ne $tierCloud "azblob") }}
            - {name: tier-cloud, mountPath: /etc/runnel/tier-cloud, readOnly: true}
            {{- end }}
            {{- if .Values.deliveryClaim }}
            - {name: delivery, mountPath: /var/lib/delivery}
            {{- end }}
            {{- with .Values.extraVolumeMounts }}{{ toYaml . | nindent 12 }}{{ end }}
      volumes:
        {{- range $listener, $secret := .Values.tls }}
        {{- if $secret }}
        - {name: tls-{{ $listener }}, secret: {secretName: {{ quote $secret }}, defaultMode: 0440{{ if eq $listener "operator" }}, items: [{key: ca.crt, path: ca.crt}]{{ end }}}}
        {{- end }}
        {{- end }}
        {{- with .Values.keyring }}
        - {name: keyring, secret: {secretName: {{ quote . }}, defaultMode: 0440}}
        {{- end }}
        {{- if and .Values.deliveryCredentials (ne $cloud "azblob") }}
        - {name: cloud, secret: {secretName: {{ quote .Values.deliveryCredentials }}, defaultMode: 0440}}
        {{- end }}
        {{- if and $tierSecret (ne $tierCloud "azblob") }}
        - {name: tier-cloud, secret: {secretName: {{ quote $tierSecret }}, defaultMode: 0440}}
        {{- end }}
        {{- with .Values.deliveryClaim }}
        - {name: delivery, persistentVolumeClaim: {claimName: {{ quote . }}}}
        {{- end }}
        {{- with .Values.extraVolumes }}{{ toYaml . | nindent 8 }}{{ end }}
{{- end }}
