import EventModel
import StackCalls
import StackTemplates

/// The types that a stack can have.
package enum ResourceTypes {
    package static let all: [any ResourceType] = events + retained + scheduler + pipes + queues + iamLambdaLogsAndKMS

    package static func named(_ type: String) -> (any ResourceType)? { all.first { $0.schema.type == type } }
}

extension ResourceType {
    /// `STACK-LOGICALID-SUFFIX`, shortened to the type's limit; nil if its resources have no names.
    package func generatedName(stack: String, logicalID: String, suffix: String, properties: StackValue) -> String? {
        guard let naming = schema.naming else { return nil }
        let ending: String = "-" + suffix + (properties["FifoQueue"]?.text == "true" ? ".fifo" : "")
        let available: Int = naming.maximumLength - ending.utf8.count - 1
        precondition(available >= 2, "the suffix is too long for a name")
        // Each part may use what the other leaves of its half.
        let head: Substring = stack.prefix(max(available / 2, available - logicalID.count))
        return "\(head)-\(logicalID.prefix(available - head.count))\(ending)"
    }
}

extension ResourceSpec {
    /// A property that the schema requires. A record that someone has edited may lack it.
    package func text(_ property: String) throws(CallFailure) -> String {
        guard let text = properties[property]?.string else { throw CallFailure(.refused, "\(property) is missing.") }
        return text
    }
}

extension ResourceSite {
    private static let patience: Duration = .seconds(120)

    /// Asks again, less and less often, until something has happened.
    package func wait(for event: String, until hasHappened: () throws(CallFailure) -> Bool) throws(CallFailure) {
        let deadline: Duration = clock.elapsed + Self.patience
        var interval: Duration = .milliseconds(10)
        while try !hasHappened() {
            guard clock.elapsed < deadline else { throw CallFailure(.uncertain, "Timed out waiting for \(event).") }
            clock.pause(for: interval)
            interval = min(interval * 2, .seconds(1))
        }
    }
}
