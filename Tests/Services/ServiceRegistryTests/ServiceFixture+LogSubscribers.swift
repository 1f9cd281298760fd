import AWSWire
import Assembly
import EventModel
import Router
import SansIO
import ServiceKit
import Subscribers
import Testing

@testable import RetainedBuses

extension ServiceFixture {
    /// A subscriber that has put two events of its own account's bus into a queue.
    static let logSubscribers = Self(evidence: "at 3 with 2") { client in
        let (parts, account, id) = (client.host.parts, client.account, String(repeating: "a", count: 25))
        let bus = RetainedBusARN(region: "us-east-1", account: account, name: "read", id: id)
        try client.call("sqs", "CreateQueue", "'QueueName':'subscribed'")
        _ = try client.host.wait {
            parts.retainedBuses.create(RetainedBusRecord(bus, created: parts.router.now), completion: $0)
        }.get()
        let record = SubscriberRecord(
            arn: SubscriberARN(region: "us-east-1", account: account, name: "s", id: id),
            bus: bus,
            author: Subscription(account: account, principal: client.caller.arn, session: "", organization: nil),
            configuration: ["InvokeConfiguration": .object(["TargetArn": .string(client.arn("sqs", "subscribed"))])],
            createdAt: parts.router.now
        )
        _ = try client.host.wait { parts.subscribers.create(record, completion: $0) }.get()
        let entry = PublishedEntry(data: Array("{}".utf8)[...], contentType: "application/json")
        _ = try client.host.wait {
            parts.retainedBuses.publish([entry, entry], to: bus, by: account, contentBased: false, completion: $0)
        }.get()
    } read: { client in
        let subscribers = client.host.parts.subscribers
        guard let key = subscribers.table.keys(of: client.account).first, let record = subscribers.table[key] else {
            return ""
        }
        try client.host.advance(by: .seconds(1))
        let queue = try client.send("sqs", "GetQueueAttributes", "'QueueUrl':'subscribed','AttributeNames':['All']")
        let count = queue.body.contains("'ApproximateNumberOfMessages':'2'") ? "2" : "another number"
        return "at \(subscribers.knownStatus(of: record.arn)?.position.next ?? 0) with \(count)"
    }
}
