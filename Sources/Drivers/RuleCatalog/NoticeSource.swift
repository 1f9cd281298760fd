import EventPattern

/// The source of the events that tell a tenant about the health of its targets (decision 103).
package enum NoticeSource {
    package static let name: String = "aws.busbar"

    /// Whether a pattern lists the source as a plain string. A prefix, a wildcard or a missing field does not ask for notices.
    static func isNamed(by pattern: Pattern) -> Bool {
        pattern.conditions.contains { condition in
            pattern.paths[condition.path].elementsEqual("source".utf8)
                && condition.alternatives.contains(.string(Array(name.utf8)))
        }
    }
}
