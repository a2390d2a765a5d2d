{{- if (.Values.serviceAccount).create }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ include "runnel.serviceAccount" . | quote }}
  labels: {{- include "runnel.labels" . | nindent 4 }}
  {{- with .Values.serviceAccount.annotations }}
  annotations: {{- include "runnel.strings" . | nindent 4 }}
  {{- end }}
automountServiceAccountToken: false
{{- end }}
