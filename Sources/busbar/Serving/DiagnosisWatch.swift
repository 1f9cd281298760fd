import AdminAPI

/// Tells the passing effects of a handover or a restart from faults, by how long they last.
struct DiagnosisWatch {
    /// How long a handover, or the restart of a member, may take.
    static let patience: Duration = .seconds(10)

    /// The checks whose errors show that a member is away or a cell has no leader.
    private static let causes: Set<String> = ["node", "leader", "member", "quorum", "uplink"]
    /// The checks that also find something until a new leader has connected to everyone.
    private static let effects: Set<String> = ["gossip", "link", "edge", "forwarding", "settings"]

    /// What the leaders say about their cells.
    struct Leaders {
        /// Whether one has begun to lead within the ``patience``.
        var hasNewLeader: Bool = false
        /// Whether a member has been away for longer than that, so that nothing is routine.
        var hasLostMember: Bool = false
    }

    /// When each finding was first seen, as the time since the first examination.
    private var firstSeen: [String: Duration] = [:]
    private var hasSeenChange: Bool = false

    /// Whether a finding may still pass, so that the examination must be repeated.
    mutating func isUnsettled(_ findings: [Finding], _ leaders: Leaders, after elapsed: Duration) -> Bool {
        let hasCause: Bool = findings.contains { $0.severity == .error && Self.causes.contains($0.check) }
        hasSeenChange = hasSeenChange || hasCause || leaders.hasNewLeader
        // In a group, the cells restart one after the other. A cell that never settles is reported all the same.
        guard hasSeenChange, !leaders.hasLostMember, elapsed < Self.patience * 3 else { return false }
        let topics: [String] = findings.filter { Self.causes.union(Self.effects).contains($0.check) }
            .map { "\($0.cell ?? "") \($0.check) \($0.subject)" }
        for topic in topics where firstSeen[topic] == nil { firstSeen[topic] = elapsed }
        return topics.contains { elapsed - firstSeen[$0, default: elapsed] < Self.patience }
    }
}

extension DiagnosisWatch.Leaders {
    init(_ views: [CellView]) {
        let limit: Int = Int(DiagnosisWatch.patience.components.seconds)
        self.init(
            hasNewLeader: views.contains { $0.leadingSeconds ?? limit < limit },
            hasLostMember: views.flatMap(\.members).contains { $0.silentSeconds ?? 0 >= limit }
        )
    }
}
