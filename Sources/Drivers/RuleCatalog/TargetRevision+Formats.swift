import EventModel
import EventTransform
import StorePorts

/// Whether the path of an ordering key has a name in quotes.
func isQuoted(orderingKey: String?) -> Bool {
    orderingKey.map { InputPath.hasQuotedName(in: .string("$." + $0)) } ?? false
}

extension CatalogState {
    /// Whether a rule or a target of an account has a path with a name in quotes.
    package func usesQuotedPaths(_ account: AccountID) -> Bool {
        let rules: [Rule] = storedBuses(of: account).compactMap { entries[$0] }.flatMap(\.rules.values)
        return rules.contains { isQuoted(orderingKey: $0.orderBy) }
            || index.revisions(of: account).contains { revision($0)?.hasQuotedPaths == true }
    }
}

extension TargetRevision {
    /// Whether a path of the target, or that of its ordering key, has a name in quotes. The parameters of schedules are no paths.
    var hasQuotedPaths: Bool {
        guard scheduleGroup == nil else { return false }
        return isQuoted(orderingKey: target.orderBy) || InputPath.hasQuotedName(in: .object(target.definition))
    }

    /// See ``ConfigurationChange/minimumFormat``.
    var minimumLogFormat: UInt8 {
        if target.hasSubscriberQueue { return StoreMark.formatWithSubscriberLetters }
        if hasQuotedPaths || target.subscription != nil || OriginalCloudEvents.areChosen(by: target.definition) {
            return StoreMark.formatWithKeptLetters
        }
        return target.orderBy == nil ? 0 : StoreMark.formatWithOrder
    }
}
