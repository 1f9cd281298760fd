# A cell of three nodes that keep the same data. docs/operations/kubernetes.md says how to make the certificates and secrets first.
mode: cell
