import Authorization
import Router
import SansIO
import ServiceKit
import SigV4
import Webhooks

/// A source that has received requests, with what is derived from its record only once.
package final class ActiveSource {
    package let key: ResourceKey
    package let arn: String
    private(set) var bus: BusAddress
    private(set) var busARN: String
    package internal(set) var record: WebhookSource {
        didSet {
            keys = []
            bus = key.bus(named: record.bus)
            busARN = bus.arn
        }
    }
    var activity: SourceActivity = SourceActivity()
    var isDeleted: Bool = false
    /// The receipts that are being written, each with the repetitions that wait for the result.
    var writing: [UInt128: [() -> Void]] = [:]
    /// The keys of the current and the previous secret; empty until they are needed.
    private var keys: [[UInt8]] = []

    init(_ key: ResourceKey, _ record: WebhookSource) {
        self.key = key
        self.record = record
        arn = key.sourceARN
        bus = key.bus(named: record.bus)
        busARN = bus.arn
    }

    /// The keys that are valid now.
    func keys(at now: Timestamp, in table: ResourceTable<WebhookSource>, digest: any SigV4Digest) throws(WebhookRefusal)
        -> [[UInt8]]
    {
        if keys.isEmpty {
            let unseal = { [self] (sealed: String) in
                table.open(sealed, for: key).flatMap { try? record.definition.key(of: $0, digest: digest) }
            }
            guard let current = unseal(record.sealedSecret) else {
                throw WebhookRefusal(.unavailable, "The node's sealing key does not open the secret of the source.")
            }
            keys = [current] + [record.previous.flatMap { unseal($0.sealedSecret) }].compactMap { $0 }
        }
        if keys.count > 1, record.overlapEnd(after: now) == nil { keys.removeLast() }
        return keys
    }

    /// The source as the policy of its bus sees it.
    func sender(over connection: HTTPConnectionInfo) -> EventSender {
        let subject = AccessRequest.Subject.service(
            name: ServicePrincipal.events,
            sourceARN: arn,
            sourceAccount: key.account
        )
        let client = RequestOrigin.Connection(
            address: connection.remoteAddress,
            isSecure: connection.isSecure,
            userAgent: "",
            referer: "",
            region: key.region
        )
        return EventSender(subject: subject, name: arn, isRule: false, isRoot: false, origin: .client(client))
    }
}
