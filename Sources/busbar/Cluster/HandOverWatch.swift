import AdminAPI

/// Follows a handover until another leader serves. The former leader cannot report that, because it restarts.
struct HandOverWatch {
    /// The response of `GET /cell/members` before the handover.
    let before: CellView
    /// The member that was asked for; nil for any.
    let wanted: String?

    private static let limit: Duration = .seconds(60)

    /// The name of the new leader.
    func wait(asking client: AdminClient) async throws -> String {
        let deadline = ContinuousClock.now + Self.limit
        while ContinuousClock.now < deadline {
            if let view = try client.ifAvailable(\.members), let name = try successor(in: view) { return name }
            try await Task.sleep(for: .milliseconds(50))
        }
        throw AdminClient.Failure(
            description: "no new leader was seen within \(Self.limit.components.seconds) s; run `busbar cell status`"
        )
    }

    /// The new leader; nil while the handover is under way. Throws if it has ended at another member than intended.
    func successor(in view: CellView) throws -> String? {
        guard let leader = view.active, view.term ?? 0 > before.term ?? 0, view.serving != false else { return nil }
        guard leader != before.active, leader == wanted ?? leader else {
            throw AdminClient.Failure(
                description: "the handover failed, and \(leader) is the leader; run `busbar cell status`"
            )
        }
        return leader
    }
}
