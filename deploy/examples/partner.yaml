# A partner's cell, found by gossip: one account.
cell: partner
node: partner-1
data: /var/lib/busbar/partner
encryption: {rootKey: {file: /etc/busbar/root.key}}
trustDomain: busbar.local
listeners:
  - host: 127.0.0.1
    port: 8130
admin:
  host: 127.0.0.1
  port: 8131
  users:
    - {name: admin, role: operator, tokenFile: /etc/busbar/admin.token}
peers:
  host: 127.0.0.1
  port: 8132
  certificate: /etc/busbar/partner-1.pem
  key: /etc/busbar/partner-1.key
  roots: /etc/busbar/ca.pem
  revocationLists: [/etc/busbar/crl.pem]
  retentionHours: 336    # events for the other cells wait here: as long as these may be away
gossip:
  host: 127.0.0.1
  port: 8133
  preset: local
  keyRing: /var/lib/busbar/partner/gossip.keys   # the node writes it when keys are rotated
  seeds: ["127.0.0.1:8122"]
accounts:
  - id: "777788889999"
    keys:
      - id: AKIAEXAMPLEPARTNER00
        secretFile: /etc/busbar/partner.secret
