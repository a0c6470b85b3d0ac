{{- if .Values.disruptionBudget.enabled }}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "assent.name" . }}
  namespace: {{ .Release.Namespace }}
  labels: {{ include "assent.labels" (list .) }}
spec:
  {{- $minimum := .Values.disruptionBudget.minAvailable }}
  {{- if or $minimum (eq (toString $minimum) "0") }}
  minAvailable: {{ $minimum }}
  {{- else }}
  maxUnavailable: {{ .Values.disruptionBudget.maxUnavailable }}
  {{- end }}
  selector:
    matchLabels: {{ include "assent.selector" . }}
{{- end }}
