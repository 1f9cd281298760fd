import Delivery
import Encryption
import EventModel
import KeyManagement
import Queues
import RuleCatalog
import SansIO
import StorePorts

/// The KMS key of the bus or the schedule from which an event has come.
///
/// A function's result contains the event, and is stored apart from its bus. It carries this value, so that the key goes on
/// governing it, and its letter, within the key's account.
package struct SourceKey: Equatable, Sendable {
    /// A stored result has the key as its last hop. No bus, qualifier or request ID of this cell begins like this.
    private static let mark: String = "key:"

    package let arn: String
    /// The ARN of the bus or the schedule.
    private let source: String

    /// `source` is the ARN of the bus or the schedule.
    package init(_ arn: String, of source: String) {
        self.arn = arn
        self.source = source
    }

    /// The key of a target's events, if they stay in its account.
    package init?(of revision: TargetRevision, in keys: KeyCatalog) {
        guard AccountID(owning: revision.target.arn) == revision.bus.account else { return nil }
        if revision.scheduleGroup != nil {
            guard let key = ScheduleKey(revision.target.definition[ScheduleKey.field]) else { return nil }
            arn = key.arn
            source = key.schedule
        } else if let bus = revision.ownRetainedBus {
            guard let key = keys.key(of: bus.keyed) else { return nil }
            arn = key
            source = bus.description
        } else {
            guard let key = revision.keyedBus.flatMap(keys.key(of:)) else { return nil }
            arn = key
            source = revision.bus.arn
        }
    }

    /// Reads the key of a stored invocation or result of an account; nil if it has none, like all that version 0.4.0 has stored.
    package init?(hops: [String], of account: AccountID) {
        guard let last = hops.last, last.utf8.starts(with: Self.mark.utf8) else { return nil }
        let names: [Substring] = last.dropFirst(Self.mark.count).split(separator: " ")
        // Another cell chooses the request ID of its invocations.
        guard names.count == 2, AccountID(owning: String(names[0])) == account
        else { return nil }
        arn = String(names[0])
        source = String(names[1])
    }

    /// What ``init(hops:of:)`` reads.
    package var hop: String { "\(Self.mark)\(arn) \(source)" }

    /// The encryption context.
    package var scope: KeyScope { busOwner == nil ? .schedule(source) : .bus(source) }

    /// Nil for a schedule.
    private var busOwner: AccountID? { BusAddress(arn: source)?.account ?? RetainedBusARN(source)?.account }

    /// Why the data cannot be used now, whoever asks.
    package func fault(in keys: KeyCatalog) -> KeyFault? {
        guard let owner = busOwner else { return keys.fault(of: arn) }
        return keys.fault(of: arn, .send, for: scope, by: .events(for: source, of: owner))
    }

    /// The outcome of a delivery that cannot use the key: it waits, or is dropped if the key was deleted. Nil if it can.
    package func obstacle(in keys: KeyCatalog) -> DeliveryOutcome? {
        fault(in: keys).map { $0.isFinal ? .discarded : .failed(DeliveryFailure($0).waitingForKey()) }
    }
}

extension DeliveryOutcome {
    /// The outcome of a delivery with a ``SourceKey``. The history is not under the key, and an error may quote the event.
    package func redacted(under key: SourceKey?, mayQuoteResponse: Bool = false) -> DeliveryOutcome {
        guard key != nil, case .failed(let failure) = self, !failure.isOwn, !failure.isOfLink else { return self }
        return .failed(failure.redacted(mayQuoteResponse: mayQuoteResponse))
    }
}

extension TargetRevision {
    /// The bus whose key the deliveries need; nil for schedules and invocations, which only count in its book.
    var keyedBus: KeyedResource? { rule.utf8.contains(UInt8(ascii: ":")) ? nil : bus.keyed }
}

extension StoredLetter {
    /// The key of the event that a function's invocation or result contains.
    package var sourceKey: SourceKey? {
        guard kind == .invocation, let account = AccountID(owning: rule) else { return nil }
        return SourceKey(hops: hops, of: account)
    }

    /// The same, or the present key of the bus of a subscriber's kept letter. One kept queue can have the letters of several buses.
    package func governingKey(in keys: KeyCatalog) -> SourceKey? {
        guard let subscriber = SubscriberARN(rule) else { return sourceKey }
        // Only a kept letter has the bare event as its body. One in the queue of `OnFailureConfiguration` is that queue's copy.
        guard let bus = attribute("BUS_ARN").flatMap({ RetainedBusARN($0) }), bus.account == subscriber.account,
            let key = keys.key(of: bus.keyed), content.body == kept?.event.envelope
        else { return nil }
        return SourceKey(key, of: bus.description)
    }
}
