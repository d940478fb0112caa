{{- /* ebb.basePolicy denies everything except DNS and the ports of Ebb's infrastructure. It takes the root context. */}}
{{- define "ebb.basePolicy" -}}
policyTypes: [Ingress, Egress]
egress:
  - ports:
      - { protocol: UDP, port: 53 }
      - { protocol: TCP, port: 53 }
      {{- range .Values.networkPolicy.egressPorts }}
      - { protocol: TCP, port: {{ . }} }
      {{- end }}
{{- end }}

{{- /* ebb.ingressPolicy lets peers reach a component. It takes root, component, the peers as from, and ports by name. */}}
{{- define "ebb.ingressPolicy" }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  {{- include "ebb.metadata" . | nindent 2 }}
spec:
  podSelector:
    matchLabels:
      {{- include "ebb.selector" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - from:
        {{- toYaml .from | nindent 8 }}
      ports:
        {{- range .ports }}
        - { protocol: TCP, port: {{ int . }} }
        {{- end }}
{{- end }}

{{- with .Values.networkPolicy }}
{{- if .enabled }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  {{- include "ebb.metadata" (dict "root" $ "component" "base") | nindent 2 }}
spec:
  podSelector:
    matchLabels:
      {{- include "ebb.releaseLabels" $ | nindent 6 }}
  {{- include "ebb.basePolicy" $ | nindent 2 }}
  {{- with .metricsFrom }}
  ingress:
    - from:
        {{- toYaml . | nindent 8 }}
      ports:
        - { protocol: TCP, port: 8081 }
  {{- end }}
{{- /* Without this, the migration could not reach a database on a port that the same upgrade allows. */}}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  {{- include "ebb.metadata" (dict "root" $ "component" "hooks") | nindent 2 }}
  annotations:
    {{- include "ebb.hookAnnotations" (dict "events" "pre-install,pre-upgrade,pre-rollback" "weight" 0) | nindent 4 }}
spec:
  podSelector:
    matchLabels:
      {{- include "ebb.releaseLabels" $ | nindent 6 }}
      ebb/hook: "true"
  {{- include "ebb.basePolicy" $ | nindent 2 }}
{{- /* A destination can be anywhere. The exceptions are the link-local addresses of cloud metadata services. */}}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  {{- include "ebb.metadata" (dict "root" $ "component" "destinations") | nindent 2 }}
spec:
  podSelector:
    matchLabels:
      {{- include "ebb.releaseLabels" $ | nindent 6 }}
      ebb/caller: "true"
  policyTypes: [Egress]
  egress:
    - to:
        - namespaceSelector: {}
        - ipBlock: { cidr: 0.0.0.0/0, except: [169.254.0.0/16] }
        - ipBlock: { cidr: "::/0", except: ["fe80::/10", "fd00:ec2::254/128"] }

{{- /* A handler's program may forward a provider's webhook to the console, or query an outcome. */}}
{{- $consoleFrom := .consoleFrom }}
{{- range $name, $_ := $.Values.handlers }}
  {{- $labels := include "ebb.selector" (dict "root" $ "component" (print "handler-" $name)) | fromYaml }}
  {{- $consoleFrom = append $consoleFrom (dict "podSelector" (dict "matchLabels" $labels)) }}
{{- end }}
{{- if $consoleFrom }}
  {{- include "ebb.ingressPolicy" (dict "root" $ "component" "console" "from" $consoleFrom "ports" (dict "http" 8080)) }}
{{- end }}

{{- /* A handler's program may receive outcomes, or serve the API of an HTTP destination. */}}
{{- $callers := set (include "ebb.releaseLabels" $ | fromYaml) "ebb/caller" "true" }}
{{- $handlersFrom := append .handlersFrom (dict "podSelector" (dict "matchLabels" $callers)) }}
{{- range $name, $handler := $.Values.handlers }}
  {{- with $handler.ports }}
    {{- include "ebb.ingressPolicy" (dict "root" $ "component" (print "handler-" $name) "from" $handlersFrom "ports" .) }}
  {{- end }}
{{- end }}
{{- end }}
{{- end }}
