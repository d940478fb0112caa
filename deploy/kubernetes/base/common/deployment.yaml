apiVersion: apps/v1
kind: Deployment
metadata:
  name: role
spec:
  template:
    spec:
      serviceAccountName: ebb
      automountServiceAccountToken: false
      enableServiceLinks: false # service link variables would also start with EBB_
      # Covers the longest timeout that a call can have. An idle service exits at once.
      terminationGracePeriodSeconds: 660
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        seccompProfile: { type: RuntimeDefault }
      # Spread the replicas of a release across zones, then nodes, where possible.
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: { app.kubernetes.io/name: ebb }
          matchLabelKeys: [app.kubernetes.io/component, pod-template-hash]
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: { app.kubernetes.io/name: ebb }
          matchLabelKeys: [app.kubernetes.io/component, pod-template-hash]
      containers:
        - name: ebb
          image: ebb
          env:
            - { name: EBB_OPS, value: "0.0.0.0:8081" }
            - name: EBB_DEPLOYMENT # a host name can mean another database in each namespace, so this tells a copy from the original
              valueFrom: { fieldRef: { fieldPath: metadata.namespace } }
          ports:
            - { name: ops, containerPort: 8081 }
          startupProbe: # allows two minutes for a slow database or broker
            httpGet: { path: /healthz, port: ops }
            periodSeconds: 2
            failureThreshold: 60
          livenessProbe: # checks only the process; a restart cannot fix an external outage
            httpGet: { path: /healthz, port: ops }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: /readyz, port: ops }
            periodSeconds: 5
            timeoutSeconds: 4
          resources:
            requests: { cpu: 100m, memory: 128Mi }
            limits: { memory: 512Mi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            # ${file:secrets/NAME} resolves here. Updates need no restart. Each Deployment defines the volume.
            - { name: secrets, mountPath: /etc/ebb/secrets, readOnly: true }
