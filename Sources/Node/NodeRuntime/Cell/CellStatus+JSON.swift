import Consensus
import EventModel
import Replication
import SansIO

extension CellStatus {
    /// The answer of `GET /cell`.
    var json: JSONObject {
        var object: JSONObject = [
            "node": .string(node), "role": .string(isActive ? "active" : "standby"),
            "active": active.map(JSONValue.string) ?? .null, "members": .array(members.map { .object(json(of: $0)) }),
            "commitIndex": .integer(commitIndex), "appliedIndex": .integer(appliedIndex),
            "firstIndex": .integer(firstIndex), "takeovers": .integer(takeovers),
            "changesOfActive": .integer(changesOfActive), "summary": .string(summary),
        ]
        if case .active(let term) = role { object["term"] = .integer(term) }
        if let obstacle { object["obstacle"] = .string(obstacle) }
        if let logSince { object["logSince"] = .string(CivilTime(logSince).iso8601) }
        if let upgrade { object["upgrade"] = .string(upgrade) }
        // A member that cannot tell leaves it out.
        if let spareMembers { object["spareMembers"] = .integer(spareMembers) }
        return object
    }

    private func json(of status: MemberStatus) -> JSONObject {
        let member = status.member
        var object: JSONObject = [
            "name": .string(member.name), "address": .string("\(member.endpoint)"), "votes": .bool(member.votes),
            "role": .string(status.isActive ? "active" : "standby"),
        ]
        if let lastIndex = status.lastIndex { object["lastIndex"] = .integer(lastIndex) }
        if let missing = missingEntries(of: status) { object["missingEntries"] = .integer(missing) }
        if status.isPreferred { object["preferred"] = true }
        if let format = status.format { object["format"] = .integer(format) }
        if let silence = status.silence { object["silentSeconds"] = .integer(silence.components.seconds) }
        if isActive, let trouble = trouble(of: status) { object["trouble"] = .string(trouble) }
        if let problems = status.problems { object["unfit"] = .array(problems.map(\.json)) }
        if let lead = status.clockLead { object["clockAheadMilliseconds"] = .integer(lead.milliseconds) }
        return object
    }
}

extension MemberProblem {
    fileprivate var json: JSONValue {
        .object(["cause": .string(cause.rawValue), "problem": .string(text), "remedy": .string(cause.remedy)])
    }
}
