import Metrics

/// Enrolled edges and nodes, and the placement of leaders.
extension SeriesDeclaration {
    static let fleetSeries: [SeriesDeclaration] = [
        .init("busbar_edges_enrolled", .gauge, labels: ["state"], "Edges that this cell has enrolled, by state."),
        .init(
            "busbar_edge_certificates_total",
            .counter,
            labels: ["outcome"],
            "Certificates issued or refused to edges."
        ),
        .init(
            "busbar_edge_authority_expires_in_seconds",
            .gauge,
            unit: .seconds,
            "Time until the edge CA expires; 0 if it cannot be used."
        ),
        .init("busbar_edges_unhealthy", .gauge, labels: ["problem"], "Edges that have a problem."),
        .init(
            "busbar_edge_problem",
            .gauge,
            labels: ["edge", "problem"],
            "1 while an edge has a problem; up to 1,000 edges for each problem."
        ),
        .init(
            "busbar_edge_kept_letters",
            .gauge,
            labels: ["edge"],
            "Kept letters on an edge at its last contact; up to 1,000 edges that have any."
        ),
        .init("busbar_edges_cloned", .gauge, "Edges that dial this node from several machines at once."),
        .init(
            "busbar_edges_trust_outdated",
            .gauge,
            "Enrolled edges that have not followed a change of the roots or the edge CA."
        ),
        .init("busbar_edge_revocations", .gauge, "Revoked edges that this node knows."),
        .init("busbar_edge_revocations_lagging_cells", .gauge, "Cells that have not confirmed the revoked edges."),
        .init(
            "busbar_nodes_enrolled",
            .gauge,
            labels: ["state"],
            "Nodes with certificates of this cell's node CA, by state."
        ),
        .init(
            "busbar_node_certificates_total",
            .counter,
            labels: ["outcome"],
            "Certificates issued or refused to nodes."
        ),
        .init("busbar_certificate_renewals_total", .counter, "Automatic renewals of this node's certificates."),
        .init("busbar_certificate_renewal_fails", .gauge, "1 while this node cannot renew its certificates."),
        .init("busbar_cell_preferred_leader", .gauge, "1 if this member is the preferred leader of its cell."),
    ]
}
