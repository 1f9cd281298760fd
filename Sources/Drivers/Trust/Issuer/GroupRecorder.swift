/// What the issuer needs of the group's record. Belongs to the shard.
protocol GroupRecorder: AnyObject {
    /// Whether a cell is being removed from the group.
    func isLeaving(_ cell: String) -> Bool
    /// The records of nodes or edges, the gateways or the node CA may have changed.
    func registryChanged()
    func note(retentionHours hours: Int?, ofEdge name: String, key: String)
    /// Completes when the record no longer has the cell.
    func gatewayEnded(of cell: String, completion: @escaping (TrustRefusal?) -> Void)
}
