import EventModel
import Router
import ServiceKit

/// Names a target across its revisions, and across moves of its account.
package struct TargetName: Equatable, Sendable {
    package enum Kind: String, Sendable {
        case rule
        case schedule
        /// The asynchronous invocations of a function, or their results.
        case function
        case pipe
        case mapping
        /// The messages that an MQTT source could not put on its bus.
        case source
        /// A rule on another account's bus, as its cell has reported it to the subscriber.
        case subscription
        /// A subscriber of a retained bus.
        case subscriber
        /// A subscriber, in the records of the owner of its bus.
        case reader
    }

    package let kind: Kind
    /// The ARN of the rule, schedule group, function, pipe, mapping, source or subscriber.
    package let rule: String
    /// The target's ID. Schedules have its ARN instead, and pipes, mappings, sources and subscribers have none.
    package let id: String
    /// Whose record it is.
    package let account: AccountID
    package let region: String

    var key: ResourceKey { ResourceKey(HealthRecord.kind, region: region, account: account, name: "\(rule) \(id)") }
}

extension TargetName {
    package init(_ revision: TargetRevision) {
        account = revision.bus.account
        region = revision.bus.region
        guard revision.subscriberPath == nil else {
            (kind, rule, id) = (.subscriber, revision.ruleARN, "")
            return
        }
        kind = revision.isInvocation ? .function : revision.scheduleGroup == nil ? .rule : .schedule
        rule = kind == .function ? revision.target.arn : revision.ruleARN
        id = kind == .schedule ? revision.target.arn : revision.target.id
    }

    /// Nil for a letter that names nothing of this account.
    init?(_ letter: StoredLetter, of account: AccountID, in state: CatalogState) {
        guard var arn = ARN(letter.rule), AccountID(arn.account) == account else { return nil }
        self.account = account
        region = arn.region
        switch letter.kind {
        case .rule where SubscriberARN(arn) != nil:
            kind = .subscriber
            id = ""
        case .rule:
            guard let place = BusAddress.rule(arn: letter.rule) else { return nil }
            // The letters of early versions have no ID.
            let present: Target? = state.rule(place.rule, on: place.bus)?.targets.first { $0.arn == letter.target }
            kind = .rule
            id = letter.targetID ?? present?.id ?? letter.target
        case .schedule:
            let path: [Substring] = arn.resource.split(separator: "/")
            guard path.count == 3 else { return nil }
            arn.resource = "schedule-group/\(path[1])"
            kind = .schedule
            id = letter.target
        case .invocation:
            kind = .function
            id = letter.targetID ?? ""
        case .message: return nil
        case .sourceMessage:
            kind = .source
            id = ""
        }
        rule = kind == .schedule ? arn.description : letter.rule
    }

    /// The present definition of a rule's target; nil if it was removed, and for other kinds.
    func definition(in state: CatalogState) -> Target? {
        guard kind == .rule, let place = BusAddress.rule(arn: rule) else { return nil }
        return state.rule(place.rule, on: place.bus)?.targets.first { $0.id == id }
    }
}
