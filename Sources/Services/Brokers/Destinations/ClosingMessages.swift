import StorePorts

/// The deliveries for whose messages the broker has closed the connection. Each retry interrupts all others, so they end early.
struct ClosingMessages {
    private struct Record {
        var closes: Int = 0
        /// How many messages the broker had acknowledged at the last close.
        var published: UInt64?
    }

    private static let closesToGiveUp: Int = 3
    private static let capacity: Int = 4_096

    private var records: [DeliveryRef: Record] = [:]

    func contains(_ delivery: DeliveryRef) -> Bool { !records.isEmpty && records[delivery] != nil }

    /// Notes a close, and returns whether to give the delivery up. A further close counts only if the broker has acknowledged
    /// another message since the last one: a broker that takes nothing is down.
    mutating func noteClose(for delivery: DeliveryRef, published: UInt64) -> Bool {
        var record: Record = records.removeValue(forKey: delivery) ?? Record()
        if record.published != published { record.closes += 1 }
        record.published = published
        guard record.closes < Self.closesToGiveUp else { return true }
        // Deliveries also end without a close. One that is forgotten only gets further attempts.
        if records.count >= Self.capacity { records = [:] }
        records[delivery] = record
        return false
    }
}
