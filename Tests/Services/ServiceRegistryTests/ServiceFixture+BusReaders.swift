import Assembly
import BusFeeds
import EventModel
import RetainedBuses
import Router
import Testing

extension ServiceFixture {
    /// Two subscribers of an account that no cell hosts. One is revoked.
    static let busReaders = Self(evidence: "revoked true") { client in
        let (host, other) = (client.host, try #require(AccountID("999999999999")))
        let (buses, readers) = (host.parts.retainedBuses, host.parts.busReaders)
        let record = buses.newBus(named: "shared", of: client.account, region: "us-east-1")
        let grant = #"{"Effect":"Allow","Principal":{"AWS":"\#(other)"},"Action":"events:*","Resource":"*"}"#
        _ = try host.wait { buses.create(record, completion: $0) }.get()
        _ = try host.wait { buses.setPolicy(#"{"Statement":[\#(grant)]}"#, of: record.arn, completion: $0) }.get()
        let author = Subscription(
            account: other,
            principal: "arn:aws:iam::\(other):root",
            session: "",
            organization: nil
        )
        let filter = FeedFilter(data: #"{"n":[1]}"#)
        let attachment = FeedAttachment(
            author: author,
            filter: filter,
            targetARN: "q",
            isOrdered: true,
            isRunning: true
        )
        for name in ["running", "revoked"] {
            let subscriber = SubscriberARN(region: "us-east-1", account: other, name: name, id: record.arn.id)
            let link = FeedLink(bus: record.arn, subscriber: subscriber)
            _ = try host.wait { readers.perform(.attach(attachment, .point(.horizon)), on: link, completion: $0) }.get()
            guard name == "revoked" else { continue }
            try host.wait { readers.revoke(subscriber, owner: client.account, completion: $0) }.get()
        }
    } read: { client in
        let parts = client.host.parts
        guard let bus = parts.retainedBuses.record(named: "shared", of: client.account, region: "us-east-1") else {
            return ""
        }
        return parts.busReaders.readers(of: bus.arn, limit: 10)
            .map { "\($0.link.subscriber.name) \($0.isRevoked) \($0.position.next) \($0.attachment)" }.joined()
    }
}
