{{- $name := include "runnel.name" . }}
# For clients: any node serves any request.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  labels: {{- include "runnel.labels" . | nindent 4 }}
  {{- with .Values.service.annotations }}
  annotations: {{- include "runnel.strings" . | nindent 4 }}
  {{- end }}
spec:
  type: {{ .Values.service.type }}
  selector: {{- include "runnel.selector" . | nindent 4 }}
  ports:
    - {name: http, port: 4567, targetPort: http}
    - {name: grpc, port: 7070, targetPort: grpc}
---
# For peers: gives each node a DNS name, even before it is ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-nodes
  labels: {{- include "runnel.labels" . | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "runnel.selector" . | nindent 4 }}
  ports:
    - {name: peer, port: 7072, targetPort: peer}
    - {name: grpc, port: 7070, targetPort: grpc}
    - {name: http, port: 4567, targetPort: http}
    - {name: admin, port: 7071, targetPort: admin}
