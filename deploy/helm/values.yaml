# docs/kubernetes.md has examples.

image:
  # Required. No image is published yet: build the Dockerfile, and push the image to your registry.
  repository: ''
  # Empty: the version of the chart.
  tag: ''
  pullPolicy: IfNotPresent
  # Names of Secrets.
  pullSecrets: []

# The number of brokers. Drain a broker before you lower it.
nodes: 3
# How many of the first nodes are also controllers: 1, 3 or 5. It cannot change after the installation.
# With 1, new topics get one replica, whatever the number of nodes.
voters: 3

# The volume of each node. docs/kubernetes.md has the steps for a larger size.
storage:
  size: 20Gi
  # Empty: the default class.
  className: ''

# Broker configs, such as `log.retention.hours: 24`.
config: {}
# Further variables, in the form of a container's `env`. Use them for configs that come from a Secret.
env: []

tls:
  # A Secret with tls.key, tls.crt and ca.crt. It turns on TLS for all ports but that of the metrics.
  secret: ''

logins:
  # A Secret with a key for each user, whose value is the password. It must have the super users `node` and `admin`.
  secret: ''
  # Whether all other users need ACLs.
  acls: true

registry:
  enabled: false
  # A Secret whose key `users` has the form user:password,user:password. Required with logins.
  secret: ''

console:
  enabled: false
  # A Secret with the key `password`. Required without logins.
  secret: ''

# A Service for each node, for clients outside Kubernetes.
external:
  enabled: false
  # NodePort or LoadBalancer.
  type: NodePort
  # The host that a node advertises; {id} stands for its id. Empty, with NodePort: the IP address of its machine.
  host: ''
  # With NodePort, the port of node 0. The other nodes have the following ports.
  firstNodePort: 30094
  # Annotations of each Service; {id} works here too.
  annotations: {}
  # Allows outside access without TLS or without logins.
  unprotected: false

# A node uses one core. The page cache counts towards the memory limit.
resources:
  requests: { cpu: 500m, memory: 1Gi }
  limits: { memory: 2Gi }

# Whether a machine of its own is `preferred` or `required` for each node.
spread: preferred
nodeSelector: {}
tolerations: []
priorityClassName: ''
podLabels: {}
podAnnotations: {}

# Set the three ids to null on a platform that assigns them.
podSecurityContext:
  runAsUser: 1000
  runAsGroup: 1000
  fsGroup: 1000
  fsGroupChangePolicy: OnRootMismatch
  runAsNonRoot: true
  seccompProfile: { type: RuntimeDefault }

clusterDomain: cluster.local
# How long the cluster's DNS may give the former address of a pod. A restarted pod is not ready before that.
dnsCacheSeconds: 30

# That of the StatefulSet, such as `type: OnDelete`. Empty: a rolling update.
updateStrategy: {}
# Lets pods run without their nodes, for `odradek storage`.
maintenance: false
