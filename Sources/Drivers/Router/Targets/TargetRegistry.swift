import Accounting
import Authorization
import EventModel
import Queues
import SansIO

/// The target kinds of a router. An ARN belongs to the first kind that covers it.
package final class TargetRegistry {
    /// A kind, bound to its host and backend.
    struct Entry {
        let kind: any TargetKind.Type
        let covers: (ARN) -> Bool
        let missingConfiguration: (ARN, AccountID) -> String?
        let resource: (ARN, AccountID) -> PolicyResource?
        let prepare: (RuleTarget) -> any TargetKind
    }

    private let host: any TargetHost
    private(set) var entries: [Entry] = []
    private var parsed: [AccountID: ParsedEvents] = [:]

    init(host: any TargetHost) { self.host = host }

    func register<Kind: TargetKind>(_ kind: Kind.Type, backend: Kind.Backend) {
        precondition(!entries.contains { $0.kind == kind }, "\(kind) is already registered")
        let entry = Entry(
            kind: kind,
            covers: { Kind.covers($0, backend: backend) },
            missingConfiguration: { Kind.missingConfiguration(for: $0, usedBy: $1, backend: backend) },
            resource: { [host] in Kind.resource($0, caller: $1, host: host, backend: backend) },
            prepare: { [host] in Kind($0, host: host, backend: backend) }
        )
        entries.insert(entry, at: Kind.isExternal ? entries.count { $0.kind.isExternal } : entries.count)
    }

    /// Releases the backends, which may refer to the owner of the registry.
    func removeAll() { entries = [] }

    func entry(for arn: ARN) -> Entry? { entries.first { $0.covers(arn) } }

    /// The IAM action of deliveries to an ARN; nil if its kind has none, or several.
    package func action(for arn: String) -> String? {
        ARN(arn).flatMap(entry).flatMap { $0.kind.action.contains(":") ? $0.kind.action : nil }
    }

    /// The same, also for a kind whose action depends on the ARN.
    package func deliveryAction(to arn: String) -> String? {
        action(for: arn) ?? ARN(arn).flatMap { entry(for: $0)?.kind.action(on: $0) }
    }

    /// Why this node refuses an ARN as any target of an account; nil if it may take it.
    package func whyUnavailable(_ text: String, for account: AccountID) -> String? {
        // The resource of a universal target is in its input.
        guard let arn: ARN = ARN.ofResource(text), OperationName(arn) == nil else { return nil }
        guard let entry: Entry = entry(for: arn) else { return "This node cannot deliver to \(text)." }
        return entry.missingConfiguration(arn, account)
    }

    /// What the targets of an account share of their events.
    package func events(of account: AccountID) -> ParsedEvents {
        let events: ParsedEvents = parsed[account] ?? ParsedEvents(of: host.ledger[account], clock: host.clock)
        parsed[account] = events
        return events
    }

    package func prepare(_ revision: TargetRevision) -> any TargetKind {
        let author: Subscription? = host.resources.catalog.author(
            of: revision.target,
            rule: revision.rule,
            on: revision.bus
        )
        let target = RuleTarget(revision, events: events(of: revision.bus.account), author: author)
        return ARN(revision.target.arn).flatMap(entry)?.prepare(target)
            ?? UnknownTarget(target, host: host, backend: ())
    }

    /// Resolves an ARN by the first kind that knows it.
    func resource(_ arn: ARN, caller: AccountID) -> PolicyResource? {
        for entry in entries {
            if let resource = entry.resource(arn, caller) { return resource }
        }
        return nil
    }

    /// The ``TargetKind/defaultAccess(to:host:)`` of the kind that delivers with an action.
    package func defaultAccess(to arn: ARN, for action: String) -> DefaultAccess? {
        entries.filter { $0.kind.action == action }.compactMap { $0.kind.defaultAccess(to: arn, host: host) }.first
    }

    /// Checks a target of PutTargets by the rules of its kind and by those of all kinds (spec: patterns §4.7).
    func check(_ request: TargetRequest) throws(TargetFault) {
        guard let entry = entry(for: request.arn) else {
            var names: [String] = []
            for kind in entries.map({ $0.kind }) where !kind.name.isEmpty && !names.contains(kind.name) {
                names.append(kind.name)
            }
            throw .invalid(
                "Parameter \(request.arn) is not valid. Reason: Busbar cannot deliver to targets of service "
                    + "'\(request.arn.service)' yet; it delivers to "
                    + "\(names.dropLast().joined(separator: ", ")) and \(names.last ?? "")."
            )
        }
        if let gap = entry.missingConfiguration(request.arn, request.bus.account) {
            throw .invalid("Parameter \(request.arn) is not valid. Reason: \(gap)")
        }
        try entry.kind.check(request)
        if request.subscribed == nil { try refusePullQueue(request.arn, of: request.bus.account) }
        guard let letters = request.definition["DeadLetterConfig"]?.object?["Arn"]?.string else { return }
        guard let arn = ARN.ofResource(letters), arn.service == "sqs", AccountID(arn.account) != nil,
            arn.region == request.bus.region,
            !arn.resource.hasSuffix(".fifo")
        else {
            throw .invalid(
                "Parameter DeadLetterConfig.Arn is not valid. Reason: "
                    + "It must be the Arn of a standard SQS queue in the rule's region: \(letters)."
            )
        }
        try refusePullQueue(arn, of: request.bus.account)
    }

    /// A sender learns of another account's pull queue only when a delivery has passed the queue's policy.
    func refusePullQueue(_ arn: ARN, of account: AccountID) throws(TargetFault) {
        guard let key = QueueKey(arn), key.account == account, host.resources.isPullQueue(key) else {
            return
        }
        throw .invalid("Parameter \(arn) is not valid. Reason: \(key.pullRefusal)")
    }

}
