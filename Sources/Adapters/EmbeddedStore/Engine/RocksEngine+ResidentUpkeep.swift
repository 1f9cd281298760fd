import StorePorts

/// What the engine's loop needs to know about resident messages.
extension RocksEngine {
    /// When the messages of a row spill: after their time, or at once if the journal needs their segments.
    func deadline(of row: ResidentLog.Row) -> UInt64 {
        if residents.isReleasePending, journal.isHalfUsed { return 0 }
        return row.createdAt + configuration.residentMilliseconds * 1_000_000
    }

    /// Rebuilds the messages from their log and the journal after a batch has failed.
    func reloadResidents(from database: RocksDatabase) throws(StoreError) {
        residents.reset()
        let (entries, removed) = try residents.log.replay(database)
        for (message, entry) in entries.sorted(by: { $0.key.key < $1.key.key })
        where !residents.discarded.contains(message) {
            if let tail = try residents.tails.bytes(at: entry.tail) {
                residents.restore(message, entry, tail: tail)
                continue
            }
            let detail = "the body of message \(message.key.major) of queue \(message.queue) is corrupt"
            integrity.add(Corruption(segment: entry.tail.segment, detail))
            guard acceptsLoss else { throw StoreError(.corrupt, detail) }
            integrity.add(Corruption(file: Corruption.lostEvents, detail: detail))
            residents.discarded.insert(message)
        }
        // The failed write may have taken effect.
        noteFromStart(removed)
        residents.reportSizes(to: &queues)
    }
}
