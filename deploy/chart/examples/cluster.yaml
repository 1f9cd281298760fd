# Three cells on three machines, behind one address. docs/operations/kubernetes.md says how to make the certificates and secrets first.
mode: cluster
