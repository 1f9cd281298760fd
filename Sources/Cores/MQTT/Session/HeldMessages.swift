/// The received messages that are not acknowledged yet. They may be settled in any order, but the broker must get the
/// acknowledgements in the order of arrival (MQTT 5.0 §4.6).
struct HeldMessages {
    struct Entry {
        var id: UInt16
        var qos: UInt8
        var weight: Int
        var isSettled: Bool = false
    }

    private var entries: [Entry] = []
    /// The number of the first entry.
    private var first: UInt64 = 0
    private var ids: Set<UInt16> = []
    /// The weight of the unsettled messages.
    private(set) var bytes: Int = 0

    var count: Int { entries.count }

    func contains(id: UInt16) -> Bool { ids.contains(id) }

    /// Returns the message's number.
    mutating func add(_ message: MQTTMessage, id: UInt16) -> UInt64 {
        let weight = message.weight
        entries.append(Entry(id: id, qos: message.qos, weight: weight))
        if message.qos > 0 { ids.insert(id) }
        bytes += weight
        return first + UInt64(entries.count - 1)
    }

    /// A number that is settled or unknown is ignored.
    mutating func settle(_ number: UInt64) {
        guard number >= first, number - first < entries.count else { return }
        let index = Int(number - first)
        if !entries[index].isSettled { bytes -= entries[index].weight }
        entries[index].isSettled = true
    }

    /// Removes the settled messages before the first unsettled one.
    mutating func takeSettled() -> [Entry] {
        let settled = entries.prefix { $0.isSettled }.map { $0 }
        entries.removeFirst(settled.count)
        first += UInt64(settled.count)
        for entry in settled { ids.remove(entry.id) }
        return settled
    }
}
