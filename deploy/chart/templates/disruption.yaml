# A group of three replicas keeps quorum with one of them down.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "runnel.name" . }}
  labels: {{- include "runnel.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "runnel.selector" . | nindent 6 }}
