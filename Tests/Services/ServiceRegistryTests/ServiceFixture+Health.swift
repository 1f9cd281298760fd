import EventModel
import SansIO

extension ServiceFixture {
    /// With the letter purged, only the record tells that the target has failed.
    static let health = Self(evidence: "failing NO_RESOURCE") { client in
        try client.putRule(target: client.arn("sqs", "missing"))
        try client.putEvent()
        try client.host.advance { try !client.keptLetters().isEmpty }
        try client.host.advance(by: .seconds(30))
        try client.call("inspect", "PurgeDeadLetters", "'queue':'kept:bus/default'")
        try client.host.advance(by: .seconds(5))
    } read: { client in
        let body = try client.send("inspect", "ListTargetHealth").body.replacing("'", with: "\"")
        let targets = try JSONValue(parsing: Array(body.utf8)).object?["targets"]?.array?.compactMap(\.object) ?? []
        return targets.map {
            "\($0["state"]?.string ?? "") \($0["failure"]?.object?["code"]?.string ?? "") \($0["since"]?.integer ?? 0)"
        }.joined()
    }
}
