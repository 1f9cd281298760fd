import Authorization
import EventModel
import KeyManagement
import Queues
import Router
import SansIO

extension TestClient {
    var keptQueues: [QueueKey] { host.router.queues.wholeKeptQueues(of: account).map(\.key) }

    /// The first page of each kept queue.
    func keptPages(_ action: LetterRequest.Action) throws -> [LetterPage] {
        try keptQueues.map { queue in
            try host.wait { host.router.deadLetters.page(LetterRequest(action, of: queue), completion: $0) }.get()
        }
    }

    func keptLetters() throws -> [StoredLetter] { try keptPages(.peek).flatMap(\.letters) }
}

extension ServiceFixture {
    static let keptLetters = Self(evidence: "NO_RESOURCE") { client in
        try client.putRule(target: client.arn("sqs", "missing"))
        try client.putEvent()
        try client.host.advance { try !client.keptLetters().isEmpty }
    } read: {
        try $0.keptLetters().map { "\($0.code) \($0.rule) \(String(decoding: $0.body, as: UTF8.self))" }.joined()
    }

    static let deletedBusPolicies = Self(evidence: "false") { client in
        let statement =
            "'Effect':'Deny','Principal':'*','Action':'busbar:TailEvents','Resource':'*',"
            + "'Condition':{'StringEquals':{'busbar:Member':'detail.card'}}"
        let policy = "{'Version':'2012-10-17','Statement':{\(statement)}}".replacing("'", with: #"\'"#)
        try client.call("events", "CreateEventBus", "'Name':'gone'")
        try client.call("events", "PutPermission", "'EventBusName':'gone','Policy':'\(policy)'")
        try client.call("events", "DeleteEventBus", "'Name':'gone'")
    } read: { client in
        let reader = PayloadReader(account: client.account, region: "us-east-1", keyUser: nil) { $0.policy != nil }
        return "\(client.host.router.viewer(for: reader).seesEvents(of: nil))"
    }

    static let letterRetentions = Self(evidence: "864000") { client in
        let letters = client.host.router.keptLetters
        try client.host.wait { letters.setRetention(seconds: 864_000, of: client.account, completion: $0) }.get()
    } read: {
        "\($0.host.router.keptLetters.retention(of: $0.account)?.components.seconds ?? 0)"
    }

    static let keepOptOuts = Self(evidence: "false") { client in
        try client.host.wait { client.host.router.keptLetters.setOptOut(true, of: client.account, completion: $0) }
            .get()
    } read: {
        "\($0.host.router.keptLetters.isEnabled(for: $0.account))"
    }
}
