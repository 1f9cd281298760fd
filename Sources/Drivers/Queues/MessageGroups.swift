import StorePorts

extension Queue {
    /// The group of a message; nil for a message of a standard queue without one.
    func group(_ id: String?) -> MessageGroup? {
        let isOrdered = attributes.isFIFO
        guard let text = id ?? (isOrdered ? "" : nil) else { return nil }
        return MessageGroup(number: StableHash.of(text.utf8), isOrdered: isOrdered)
    }
}

/// What the driver tells the store of groups and repetitions.
extension QueueState {
    func group(_ id: String?) -> MessageGroup? { queue.group(id) }

    /// The deduplication of an event delivery to a FIFO queue, so that a retry adds no second message. Other targets of the same event
    /// have deduplications of their own.
    func deduplication(of delivery: QueueDelivery, _ id: MessageID) -> Deduplication? {
        if let deduplication = delivery.deduplication { return deduplication }
        guard queue.attributes.isFIFO else { return nil }
        if let digest = delivery.digest { return Deduplication(digest: digest, id: WordPair(id.high, id.low)) }
        let target = delivery.ref.target
        let event = delivery.deduplicationID.flatMap { MessageID($0) }
        let digest = WordPair(event?.high ?? delivery.ref.event, (event?.low ?? 0) ^ target &* 0x9E37_79B9_7F4A_7C15)
        return Deduplication(digest: digest, id: WordPair(id.high, id.low))
    }
}

/// FNV-1a (Fowler, Noll and Vo), a hash that never changes, so that it can be stored.
enum StableHash {
    static func of(_ bytes: some Sequence<UInt8>) -> UInt64 {
        bytes.reduce(0xCBF2_9CE4_8422_2325) { ($0 ^ UInt64($1)) &* 0x0000_0100_0000_01B3 }
    }
}
