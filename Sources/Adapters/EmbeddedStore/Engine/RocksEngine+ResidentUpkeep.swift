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
            switch entry.tail {
            case .carried(let body): try restoreCarried(message, entry, body: body)
            case .journal(let place):
                if let tail = try residents.tails.bytes(at: place) {
                    residents.restore(message, entry, tail: tail, segment: place.segment)
                } else {
                    try giveUp(message, corruptIn: place.segment)
                }
            }
        }
        // The failed write may have taken effect.
        noteFromStart(removed)
        residents.reportSizes(to: &queues)
    }

    /// Restores a message that nothing would repeat.
    func restoreCarried(_ message: QueuedKey, _ entry: ResidentLog.Entry, body: [UInt8]?) throws(StoreError) {
        guard let body else { return try giveUp(message, corruptIn: nil) }
        residents.restore(message, entry, tail: body, segment: nil)
    }

    private func giveUp(_ message: QueuedKey, corruptIn segment: UInt64?) throws(StoreError) {
        let detail: String = "the body of message \(message.key.major) of queue \(message.queue) is corrupt"
        if let segment { integrity.add(Corruption(segment: segment, detail)) }
        guard acceptsLoss || segment == nil else { throw StoreError(.corrupt, detail) }
        integrity.add(Corruption(file: Corruption.lostEvents, detail: detail))
        residents.discarded.insert(message)
    }
}
