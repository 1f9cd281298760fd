import StorePorts

/// Carries out a ``PurgeRequest`` on the janitor's thread, on the leader and on standbys alike.
struct FilePurge: Sendable {
    let directory: String
    let progress: PurgeProgress

    func runIfRequested(on rocks: RocksSpace) {
        var failure: String?
        do throws(StoreError) { try run(on: rocks) } catch { failure = error.message }
        progress.shared.withLock { $0.failure = failure }
    }

    private func run(on rocks: RocksSpace) throws(StoreError) {
        let request = try rocks.configurationValue(PurgeRequest.key).flatMap { PurgeRequest($0) }
        let isDue = progress.shared.withLock { state in
            state.requested = request?.number ?? 0
            // The log of a cell goes first, because a restart would replay its plaintext into the tables.
            return state.completed != state.requested && (rocks.hasLog || state.trimmed == state.requested)
        }
        guard let request, isDue else { return }
        let payloads = request.includesPayloads ? RowFamily.allCases.filter(\.holdsBodies) + [.parked, .count] : []
        // This also ends RocksDB's write-ahead log.
        try rocks.flush()
        for family in payloads + [.configuration] { try rocks.rewrite(family) }
        EncryptedHistoryBlock.removePlaintextFiles(in: directory + "/history")
        progress.shared.withLock { $0.completed = request.number }
    }
}
