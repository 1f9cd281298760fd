/// Replaces all files of the journal. They are reused without being cleared, so they contain events that were delivered long ago.
extension Journal {
    enum Retirement: Equatable {
        /// Waits for a segment in a new file.
        case starting
        /// Waits until the segments before this one are released.
        case draining(first: UInt64)
        /// Waits for another segment, whose header tells standbys to delete those files too.
        case announcing
        case done
    }

    /// Starts or advances the retirement. Called on the shard.
    func retire() -> Retirement {
        let (step, spares) = shared.withLock { state -> (Retirement, [JournalFile]) in
            var spares: [JournalFile] = []
            var step = state.retirement ?? .starting
            if state.retirement == nil {
                swap(&spares, &state.free)
                state.fileCount -= spares.count
            }
            if case .draining(let first) = step, state.live.first?.number ?? 0 >= first {
                step = changes == nil ? .done : .announcing
            }
            state.retirement = step == .done ? nil : step
            state.wantsSegment = step == .starting || step == .announcing
            shared.signal()
            return (step, spares)
        }
        for file in spares { file.remove() }
        return step
    }

    /// Notes the segment that the retirement asked for. Called on the journal's thread.
    func noteRequested(segment: UInt64) {
        shared.withLock { state in
            state.wantsSegment = false
            state.retirement = state.retirement == .starting ? .draining(first: segment) : .done
        }
    }
}
