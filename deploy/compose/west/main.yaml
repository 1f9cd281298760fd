cell: west
node: west-1
data: /var/lib/busbar/west
encryption: {rootKey: {file: /etc/busbar/root.key}}
trustDomain: busbar.local
listeners: [{host: 0.0.0.0, port: 8080, plainHTTP: true}]     # compose.yaml gives this port to 127.0.0.1 only
admin:
  host: 127.0.0.1
  port: 9090
  users:
    - {name: admin, role: operator, tokenFile: /etc/busbar/admin.token}
peers:
  host: 0.0.0.0
  port: 7401
  advertiseHost: west
  certificate: /etc/busbar/node.pem
  key: /etc/busbar/node.key
  roots: /etc/busbar/ca.pem
cells:
  - name: east
    accounts: ["444455556666"]
    nodes: [{uri: "spiffe://busbar.local/cell/east/node/east-1", address: "east:7401"}]
accounts:
  - id: "111122223333"
    keys: [{id: AKIAEXAMPLEWEST00000, secretFile: /etc/busbar/account.secret}]
