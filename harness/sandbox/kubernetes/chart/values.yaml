# All values that this chart reads, with the defaults of the official charts.
nameOverride: ""
fullnameOverride: ""
global:
  tlsDisable: true
server:
  affinity: |
    podAntiAffinity:
      requiredDuringSchedulingIgnoredDuringExecution:
        - topologyKey: kubernetes.io/hostname
          labelSelector: { matchLabels: { app.kubernetes.io/name: {{ template "vault.name" . }}, component: server } }
  dataStorage: { mountPath: /vault/data }
  extraEnvironmentVars: {}
  extraLabels: {}
  ha:
    disruptionBudget: { enabled: true, maxUnavailable: null }
    enabled: false
    raft: { config: "", enabled: false, setNodeId: false }
    replicas: 3
  image: { registry: quay.io, repository: "", tag: "", pullPolicy: IfNotPresent } # only OpenBao's chart has a registry
  podManagementPolicy: OrderedReady # only in OpenBao's chart; Vault's chart starts all pods at once
  preStop: [] # only Vault's chart has it
  preStopSleepSeconds: 5
  readinessProbe: &probe
    enabled: true
    port: 8200
    failureThreshold: 2
    initialDelaySeconds: 5
    periodSeconds: 5
    successThreshold: 1
    timeoutSeconds: 3
  livenessProbe:
    <<: *probe
    enabled: false
    path: /v1/sys/health?standbyok=true
    initialDelaySeconds: 60
  resources: {}
  service: { activeNodePort: null, port: 8200, publishNotReadyAddresses: true, targetPort: 8200 }
  statefulSet: { securityContext: { container: {} } }
  terminationGracePeriodSeconds: 10
  tolerations: []
  topologySpreadConstraints: []
  updateStrategyType: OnDelete
  volumeMounts: []
  volumes: []
