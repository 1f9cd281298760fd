import Delivery
import EventModel
import RetryControl
import Router
import SansIO
import StorePorts

/// An archive: the target of its managed rule.
final class ArchiveTarget: TargetKind {
    /// Owners cannot put such targets, so texts about targets do not name them.
    static let name = ""
    /// The rule and the archive belong to the same account, so no policy is asked.
    static let action = "*"
    static let isArchive: Bool = true

    let target: RuleTarget
    private let catalog: Catalog
    private let archives: Archives
    private let address: ArchiveAddress
    /// The number of the archive; nil if it was deleted before the target was prepared.
    private let number: UInt64?

    init(_ target: RuleTarget, host: any TargetHost, backend archives: Archives) {
        self.target = target
        self.archives = archives
        catalog = archives.context.catalog
        let bus = target.revision.bus
        let rule = target.revision.rule
        let name = String(rule.dropFirst(min(rule.utf8.count, ArchiveAddress.rulePrefix.utf8.count)))
        address = ArchiveAddress(region: bus.region, account: bus.account, name: name)
        let archive = catalog.state.archive(address)
        number = archive.flatMap { [address] in $0.isFed(by: target.revision.target, address) ? $0.number : nil }
    }

    static func covers(_ arn: ARN, backend: Archives) -> Bool {
        arn.hasPartitionOfRegion && arn.service == "events" && arn.account.isEmpty && arn.resource == ":"
    }

    static func check(_ request: TargetRequest) throws(TargetFault) {
        throw .invalid("Parameter \(request.arn) is not valid. Reason: Only CreateArchive makes such targets.")
    }

    static func checkScheduled(_ request: TargetRequest) throws(TargetFault) { try check(request) }

    /// An archive gets every event, also after years without the node.
    func retryPolicy(acceptedAt: Timestamp) -> RetryPolicy {
        RetryPolicy(unlimitedRetriesWithin: .seconds(10 * 365 * 86_400))
    }

    /// Whether events are not in the archive yet, although their deliveries have ended.
    var isHolding: Bool { number.map(archives.writer.hasEvents(of:)) ?? false }

    var destinationKey: NeededKey? { archives.context.keys.needed(by: address.keyed, on: target.revision.bus) }

    func gather(_ records: ArraySlice<IntakeRecord>, _ sequences: ArraySlice<UInt64>) -> Bool {
        guard let number, catalog.state.owner(ofArchive: number) != nil, archives.context.keyFault(of: address) == nil
        else { return false }
        return archives.writer.gather(records, sequences, of: target.revision.target.key, for: number)
    }

    func attempt(_ attempts: [DeliveryAttempt], report: @escaping ([DeliveryResult]) -> Void) {
        guard let number, catalog.state.archive(address)?.number == number
        else { return report(.all(attempts.count, .discarded)) }
        archives.writer.take(attempts, for: number, report: report)
    }

    func foresee(_ event: ForeseenEvent) -> TargetForecast {
        .delivered(["the archive keeps the event"], resource: address.arn)
    }
}
