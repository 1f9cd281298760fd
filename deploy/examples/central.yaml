# The centre: two accounts. Other cells dial its peer listener, and the edge keeps an uplink open to it.
cell: central
node: central-1
data: /var/lib/busbar/central
encryption: {rootKey: {file: /etc/busbar/root.key}}
trustDomain: busbar.local
listeners:
  - host: 127.0.0.1
    port: 8120
admin:
  host: 127.0.0.1
  port: 8121
  users:
    - {name: admin, role: operator, tokenFile: /etc/busbar/admin.token}
peers:
  host: 127.0.0.1
  port: 8122
  certificate: /etc/busbar/central-1.pem
  key: /etc/busbar/central-1.key
  roots: /etc/busbar/ca.pem
  revocationLists: [/etc/busbar/crl.pem]
  retentionHours: 336    # events for the edge wait here: as long as the edge may be away
gossip:
  host: 127.0.0.1
  port: 8123
  preset: local          # lan between machines of one site, wan between sites
  keyRing: /var/lib/busbar/central/gossip.keys   # the node writes it when keys are rotated
  seeds: ["127.0.0.1:8122", "127.0.0.1:8132"]
accounts:
  - id: "444455556666"   # orders
    keys:
      - id: AKIAEXAMPLEORDERS000
        secretFile: /etc/busbar/orders.secret
  - id: "555566667777"   # billing
    keys:
      - id: AKIAEXAMPLEBILLING00
        secretFile: /etc/busbar/billing.secret
