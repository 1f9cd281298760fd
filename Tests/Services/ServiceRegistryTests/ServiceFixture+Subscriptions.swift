import EventModel
import Queues
import Router
import SansIO
import ServiceKit
import StorePorts
import Testing

/// The other side of these subscriptions is an account that no cell hosts.
extension ServiceFixture {
    static let roleBindings = Self(evidence: "999999999999:rule/r") { client in
        let binding = RoleBinding(
            rule: "arn:aws:events:us-east-1:999999999999:rule/r",
            role: "arn:aws:iam::\(client.account):role/r",
            bus: client.arn("events", "event-bus/default")
        )
        let isBound: Bool = try client.host.wait { done in
            client.host.router.bindings.bind([binding], of: client.account) { end in
                end()
                done(true)
            } failure: { _ in
                done(false)
            }
        }
        try #require(isBound)
    } read: {
        try $0.send("inspect", "ListRoleBindings").body
    }

    static let subscribedTargets = Self(evidence: "'principal':'arn:aws:iam::999999999999:root'") { client in
        let other = try #require(AccountID("999999999999"))
        let arn = BusAddress(region: "us-east-1", account: other, name: "default").arn
        let bus = BusAddress(region: "us-east-1", account: client.account, name: "default")
        let definition: JSONObject = ["Id": "t", "Arn": .string(arn), "RoleArn": "arn:aws:iam::999999999999:role/r"]
        let subscriber = Subscription(
            account: other,
            principal: "arn:aws:iam::\(other):root",
            session: "",
            organization: nil
        )
        try client.call("events", "PutRule", #"'Name':'r','EventPattern':'{\'source\':[\'s\']}'"#)
        _ = try client.host.wait {
            client.host.router.putTargets([("t", arn, definition)], rule: "r", on: bus, by: subscriber, completion: $0)
        }.get()
    } read: {
        try $0.send("inspect", "ListSubscribers").body
    }

    /// Neither the subscriber nor its permission exists, so the event becomes a letter.
    static let subscriberLetters = Self(evidence: "999999999999:event-bus/default") { client in
        try subscribedTargets.fill(client)
        try client.putEvent()
        try client.host.advance {
            client.host.router.queues.keptQueues(of: client.account).contains { $0.size.count > 0 }
        }
    } read: {
        try $0.keptLetters().map(\.target).joined()
    }

    static let missingPeriods = Self(evidence: "1767225600000") { client in
        let envelope = Array(#"{"time":"2026-01-01T00:00:00Z"}"#.utf8)
        let router = client.host.router
        router.keptLetters.missing.note(envelope, ofRule: "r", of: client.account, to: client.account)
        try client.host.advance {
            router.durableServices.all.contains {
                $0.name == "missing-periods" && $0.inventory(of: client.account).values.contains(1)
            }
        }
    } read: {
        $0.host.router.keptLetters.missing.periods(ofRule: "r", of: $0.account, to: $0.account)
            .map { "\($0.from.milliseconds) \($0.count)" }.joined()
    }
}
