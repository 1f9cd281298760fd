import Assembly
import EventModel
import Router
import Sessions

/// The part of the map that shows who has assumed which role. Sessions are not stored, so it is a sample of the latest ones.
struct SessionMap {
    private var sessions: [SessionIssuer.Sighting] = []
    private static let maximumSessions: Int = 1_000
    /// The most that are drawn without `--full`.
    private static let drawnSessions: Int = 30
    private let isFull: Bool

    init(_ node: AssembledNode, filter: BusMapFilter) {
        isFull = filter.isFull
        guard filter.bus == nil, filter.cell == nil else { return }
        for account in filter.account.map({ [$0] }) ?? node.router.catalog.state.accounts.sorted()
        where sessions.count < Self.maximumSessions {
            sessions += node.sessions.recentSessions(of: account).prefix(Self.maximumSessions - sessions.count)
        }
        sessions.sort { ($0.roleARN, $0.assumedBy) < ($1.roleARN, $1.assumedBy) }
    }

    var lines: [String] {
        let drawn = sessions.prefix(isFull ? .max : Self.drawnSessions)
        var lines: [String] = []
        for (index, session) in drawn.enumerated() {
            if index == 0 || drawn[index - 1].roleARN != session.roleARN { lines.append("role \(session.roleARN)") }
            let isLast = index == drawn.count - 1 || drawn[index + 1].roleARN != session.roleARN
            let end = CivilTime(session.expiresAt).iso8601
            lines.append(
                " \(isLast ? "└" : "├")─── session \(session.name), assumed by \(session.assumedBy), until \(end)"
            )
            if isLast { lines.append("") }
        }
        return lines + (drawn.count < sessions.count ? ["--full shows more sessions."] : [])
    }

    var json: JSONValue {
        .array(
            sessions.map {
                .object([
                    "role": .string($0.roleARN), "name": .string($0.name), "assumedBy": .string($0.assumedBy),
                    "expiresAt": .string(CivilTime($0.expiresAt).iso8601),
                ])
            }
        )
    }
}
