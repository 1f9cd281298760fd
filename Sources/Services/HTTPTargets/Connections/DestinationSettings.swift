import EventModel

/// What a tenant has chosen for the calls of an API destination. AWS has no such settings.
package struct DestinationSettings: Sendable, Equatable {
    /// The timeout of AWS (spec: control §11.5).
    package static let defaultTimeoutSeconds: Int = 5
    /// A call must end before the circuit breaker gives up on its probe, after 120 s.
    package static let timeoutRange: ClosedRange<Int> = 1...100
    package static let concurrencyRange: ClosedRange<Int> = 1...512
    /// Lower statuses are successes, and higher ones are always retried.
    package static let statusRange: ClosedRange<Int> = 300...499

    package var timeoutSeconds: Int?
    /// Statuses that are retried in addition to the usual ones, in ascending order.
    package var retryStatuses: [Int] = []
    /// The most requests in flight, of all rules and pipes together.
    package var concurrency: Int?

    package init() {}

    /// Reads the fields that ``write(to:)`` adds to a record; nil if they are out of range.
    init?(stored object: JSONObject) {
        timeoutSeconds = object["timeout"]?.integer
        retryStatuses = object["retryStatuses"]?.array?.compactMap(\.integer) ?? []
        concurrency = object["concurrency"]?.integer
        guard timeoutSeconds.map(Self.timeoutRange.contains) ?? true,
            concurrency.map(Self.concurrencyRange.contains) ?? true, retryStatuses.allSatisfy(Self.statusRange.contains)
        else { return nil }
    }

    func write(to object: inout JSONObject) {
        object["timeout"] = timeoutSeconds.map { .integer($0) }
        object["retryStatuses"] = retryStatuses.isEmpty ? nil : JSONValue.array(retryStatuses.map { .integer($0) })
        object["concurrency"] = concurrency.map { .integer($0) }
    }

    var isDefault: Bool { self == DestinationSettings() }
}
