import StorePorts

extension StorePort {
    /// Finds the deliveries whose message a queue already has, because a crash came between its write and the journal's note.
    ///
    /// `refs` are in order. The search ends at a read error, which can only repeat a delivery.
    func findQueued(
        _ refs: ArraySlice<DeliveryRef>,
        in queue: UInt64,
        adding found: Set<DeliveryRef> = [],
        completion: @escaping (Set<DeliveryRef>) -> Void
    ) {
        guard let first = refs.first, first.target > 0 else { return completion(found) }
        let before = MessageKey(major: first.event, minor: first.target - 1)
        messages(queue: queue, after: before, limit: 1, bytes: 4 << 20) { result in
            guard let next = try? result.get().first?.key else { return completion(found) }
            let covered = refs.prefix { MessageKey($0) <= next }
            let found = found.union(covered.filter { MessageKey($0) == next })
            self.findQueued(refs[covered.endIndex...], in: queue, adding: found, completion: completion)
        }
    }
}
