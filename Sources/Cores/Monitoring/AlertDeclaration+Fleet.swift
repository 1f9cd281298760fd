/// Enrolled edges.
extension AlertDeclaration {
    static let fleetAlerts: [AlertDeclaration] = [
        .init(
            "BusbarEdgeAuthorityExpires",
            .warning,
            when: "busbar_edge_authority_expires_in_seconds < 30 * 86400",
            for: "10m",
            "The edge CA expires within 30 days, or cannot be used.",
            "`busbar doctor` has the reason. Renew the CA.",
            page: "operations/edge-enrollment.md#renew-or-replace-the-edge-ca"
        ),
        .init(
            "BusbarEdgeCloned",
            .critical,
            when: "busbar_edges_cloned > 0",
            for: "1m",
            "Several machines run as one edge, and only one receives its events.",
            "`busbar doctor` names the edge and the addresses. Enroll each machine by itself.",
            page: "operations/edge-enrollment.md#repair-clones"
        ),
        .init(
            "BusbarEdgeRevocationLags",
            .warning,
            when: "busbar_edge_revocations_lagging_cells > 0",
            for: "10m",
            "A cell may still accept a revoked edge.",
            "`busbar doctor` names the cell and the reason.",
            page: "operations/edge-enrollment.md#list-and-revoke"
        ),
    ]
}
