{{- with .Values.backup }}
{{- if .to }}
{{- $name := printf "%s-backup" (include "runnel.name" $) }}
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ $name }}
  labels: {{- include "runnel.labels" $ | nindent 4 }}
spec:
  schedule: {{ .schedule | quote }}
  concurrencyPolicy: Forbid # the next backup resumes a failed one
  startingDeadlineSeconds: 3600
  jobTemplate:
    spec:
      backoffLimit: 4
      activeDeadlineSeconds: 86400 # a hung job must not block later ones forever
      template:
        metadata:
          labels: {{- include "runnel.jobLabels" (list $ $name) | nindent 12 }}
        spec:
          restartPolicy: OnFailure
          terminationGracePeriodSeconds: 60
          securityContext: {runAsNonRoot: true, runAsUser: 10001, runAsGroup: 10001, fsGroup: 10001, fsGroupChangePolicy: OnRootMismatch, seccompProfile: {type: RuntimeDefault}}
          automountServiceAccountToken: false
          {{- with include "runnel.serviceAccount" $ }}
          serviceAccountName: {{ quote . }}
          {{- end }}
          {{- with $.Values.imagePullSecrets }}
          imagePullSecrets: {{- toYaml . | nindent 12 }}
          {{- end }}
          {{- $take := list "backup" .to "--rate" (toString (int .rate)) }}
          {{- $prune := list "backup" "prune" .to "--keep" (toString (int .keep)) }}
          {{- range $list, $args := dict "initContainers" $take "containers" $prune }}
          {{ $list }}: # prune only after the new backup is complete
            - name: {{ eq $list "containers" | ternary "prune" "take" }}
              image: {{ include "runnel.image" $ }}
              imagePullPolicy: {{ $.Values.image.pullPolicy }}
              args: {{ toJson $args }}
              env:
                {{- include "runnel.operator.env" (dict "root" $ "host" (printf "%s.%s.svc" (include "runnel.name" $) $.Release.Namespace)) | nindent 16 }}
                {{- if $.Values.backup.credentials }}
                - {name: AWS_SHARED_CREDENTIALS_FILE, value: /etc/runnel/cloud/credentials}
                {{- end }}
              securityContext: {{- include "runnel.security" $ | nindent 16 }}
              volumeMounts:
                {{- include "runnel.operator.mounts" $ | nindent 16 }}
                {{- if $.Values.backup.credentials }}
                - {name: cloud, mountPath: /etc/runnel/cloud, readOnly: true}
                {{- end }}
                {{- if $.Values.backup.claim }}
                - {name: backups, mountPath: /backups}
                {{- end }}
          {{- end }}
          volumes:
            {{- include "runnel.operator.volumes" $ | nindent 12 }}
            {{- with .credentials }}
            - {name: cloud, secret: {secretName: {{ quote . }}, defaultMode: 0440}}
            {{- end }}
            {{- with .claim }}
            - {name: backups, persistentVolumeClaim: {claimName: {{ quote . }}}}
            {{- end }}
{{- end }}
{{- end }}
