{{- /* When scaling down, drain and remove the surplus nodes before their pods stop. */}}
{{- $name := include "runnel.name" . }}
{{- $there := lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
{{- $replicas := int .Values.replicas }}
{{- $before := $replicas }}
{{- if $there }}{{ $before = int $there.spec.replicas }}{{ end }}
{{- if gt $before $replicas }}
{{- /* Draining needs operator access. Nodes that do not yet trust the operator CA would reject the Job. */}}
{{- if not (and .Values.tls.operator (contains "RUNNEL_GRPC_TLS_CLIENT_CA" (toJson $there))) }}
{{- $steps := list }}
{{- range $n := untilStep (sub $before 1 | int) (sub $replicas 1 | int) -1 }}
{{- range $step := list "drain" "remove" }}
{{- $steps = append $steps (printf "  kubectl -n %s exec %s-0 -- /runnel cluster %s %s:7072" $.Release.Namespace $name $step (include "runnel.host" (dict "root" $ "n" $n))) }}
{{- end }}
{{- end }}
{{- $steps = append $steps (printf "  kubectl -n %s scale statefulset/%s --replicas %d" .Release.Namespace $name $replicas) }}
{{- fail (printf "cannot scale down: draining nodes requires tls.operator, both in this upgrade and on the running nodes. Run these commands, then upgrade again:\n%s\n" (join "\n" $steps)) }}
{{- end }}
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-shrink
  labels: {{- include "runnel.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: pre-upgrade
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  backoffLimit: 20 # every step is idempotent
  template:
    metadata:
      labels: {{- include "runnel.jobLabels" (list . (printf "%s-shrink" $name)) | nindent 8 }}
    spec:
      restartPolicy: OnFailure
      securityContext: {runAsNonRoot: true, runAsUser: 10001, runAsGroup: 10001, fsGroup: 10001, seccompProfile: {type: RuntimeDefault}}
      automountServiceAccountToken: false
      {{- with .Values.imagePullSecrets }}
      imagePullSecrets: {{- toYaml . | nindent 8 }}
      {{- end }}
      initContainers:
        {{- range $n := untilStep (sub $before 1 | int) (sub $replicas 1 | int) -1 }}
        {{- $address := printf "%s:7072" (include "runnel.host" (dict "root" $ "n" $n)) }}
        {{- range $step := list "drain" "remove" }}
        - name: {{ $step }}-{{ $n }}
          image: {{ include "runnel.image" $ }}
          args: [cluster, {{ $step }}, {{ $address | quote }}]
          env: {{- include "runnel.operator.env" (dict "root" $ "host" (include "runnel.host" (dict "root" $ "n" 0))) | nindent 12 }}
          securityContext: {{- include "runnel.security" $ | nindent 12 }}
          volumeMounts: {{- include "runnel.operator.mounts" $ | nindent 12 }}
        {{- end }}
        {{- end }}
      containers:
        - name: done
          image: {{ include "runnel.image" . }}
          args: [version]
          securityContext: {{- include "runnel.security" . | nindent 12 }}
      volumes: {{- include "runnel.operator.volumes" . | nindent 8 }}
{{- end }}
