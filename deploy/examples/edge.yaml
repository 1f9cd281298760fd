# An edge: it dials out only, as behind NAT, and goes on taking events while the centre is away.
cell: edge
node: edge-1
data: /var/lib/busbar/edge
encryption: {rootKey: {file: /etc/busbar/root.key}}
trustDomain: busbar.local
role: edge
listeners:
  - host: 127.0.0.1
    port: 8110
admin:
  host: 127.0.0.1
  port: 8111
  users:
    - {name: admin, role: operator, tokenFile: /etc/busbar/admin.token}
peers:
  certificate: /etc/busbar/edge-1.pem
  key: /etc/busbar/edge-1.key
  roots: /etc/busbar/ca.pem
  revocationLists: [/etc/busbar/crl.pem]
  retentionHours: 336    # what waits longer than two weeks for the link goes to the rule's dead-letter queue, if any
uplink:                  # the centre tells over it which accounts it hosts
  seeds: ["127.0.0.1:8122"]
  queueEvents: 5000000
  queueMegabytes: 8192
  whenFull: refuseNew
  drainEventsPerSecond: 2000
accounts:
  - id: "111122223333"   # shop
    keys:
      - id: AKIAEXAMPLESHOP00000
        secretFile: /etc/busbar/shop.secret
