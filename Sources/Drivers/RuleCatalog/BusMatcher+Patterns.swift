import EventModel

extension BusMatcher {
    /// A matcher whose outcomes have the indices of the matching patterns as their targets.
    package init(patterns: [String], of account: AccountID) {
        self = .empty
        for (index, pattern) in patterns.enumerated() {
            var rule: Rule = Rule(name: String(index), createdBy: account)
            rule.pattern = pattern
            rule.targets = [Target(key: UInt64(index), id: "", arn: "", definition: [:])]
            put(rule)
        }
    }
}
