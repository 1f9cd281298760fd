/// Enrolled edges.
extension AlertDeclaration {
    static let fleetAlerts: [AlertDeclaration] = [
        .init(
            "BusbarEdgeAbsent",
            .warning,
            when: #"busbar_edge_problem{problem="absent"}"#,
            for: "15m",
            "An edge is not connected.",
            "Check its power and its network. Revoke an edge that is gone for good.",
            page: "operations/edges.md#find-unhealthy-edges"
        ),
        .init(
            "BusbarEdgeFull",
            .critical,
            when: #"busbar_edge_problem{problem="full"}"#,
            for: "2m",
            "An edge refuses events, because it is full.",
            "`busbar doctor --edge NAME` says what is full.",
            page: "operations/edges.md#find-unhealthy-edges"
        ),
        .init(
            "BusbarEdgeSkewed",
            .warning,
            when: #"busbar_edge_problem{problem="skewed"}"#,
            for: "10m",
            "The clock of an edge differs from that of its cell.",
            "Set the clock, for example with NTP.",
            page: "operations/edges.md#find-unhealthy-edges"
        ),
        .init(
            "BusbarEdgeExpiring",
            .warning,
            when: #"busbar_edge_problem{problem="expiring"}"#,
            for: "10m",
            "The certificate of an edge expires soon, or has expired.",
            "Bring it online. If it is connected, `busbar doctor --edge NAME` says why it does not renew.",
            page: "operations/edges.md#find-unhealthy-edges"
        ),
        .init(
            "BusbarEdgeBehind",
            .warning,
            when:
                #"busbar_edge_problem{problem="behind"} unless ignoring(problem) busbar_edge_problem{problem="absent"}"#,
            for: "30m",
            "A connected edge has not applied its template.",
            "`busbar doctor` has the reason.",
            page: "operations/edges.md#find-unhealthy-edges"
        ),
        .init(
            "BusbarEdgeUnrouted",
            .warning,
            when: #"busbar_edge_problem{problem="unrouted"}"#,
            for: "10m",
            "A target of an edge leads to an account that no cell is known to host.",
            "`busbar doctor` names the account. Correct the target.",
            page: "operations/edges.md#find-unhealthy-edges"
        ),
        .init(
            "BusbarEdgeKeepsLetters",
            .warning,
            when: "busbar_edge_kept_letters > 0",
            for: "10m",
            "An edge keeps events that it could not deliver.",
            "Run `busbar dlq` on the edge, correct the cause, and redrive them.",
            page: "reference/edges.md#kept-letters"
        ),
        .init(
            "BusbarEdgeAuthorityExpires",
            .warning,
            when: "busbar_edge_authority_expires_in_seconds < 30 * 86400",
            for: "10m",
            "The edge CA expires within 30 days, or cannot be used.",
            "`busbar doctor` has the reason. Renew the CA.",
            page: "reference/edges.md#a-new-ca"
        ),
        .init(
            "BusbarEdgeCloned",
            .critical,
            when: "busbar_edges_cloned > 0",
            for: "1m",
            "Several machines run as one edge, and only one receives its events.",
            "`busbar doctor` names the edge and the addresses. Enroll each machine by itself.",
            page: "operations/edges.md#repair-clones"
        ),
        .init(
            "BusbarEdgeRevocationLags",
            .warning,
            when: "busbar_edge_revocations_lagging_cells > 0",
            for: "10m",
            "A cell may still accept a revoked edge.",
            "`busbar doctor` names the cell and the reason.",
            page: "operations/edges.md#list-and-revoke"
        ),
    ]
}
