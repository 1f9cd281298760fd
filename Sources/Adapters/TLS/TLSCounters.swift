import Synchronization

/// The handshakes and failures of a ``TLSContext`` since it was made.
public struct TLSCounters: Sendable, Hashable {
    /// Handshakes with certificates.
    public var fullHandshakes: UInt64 = 0
    /// Handshakes that resumed an earlier session.
    public var resumedHandshakes: UInt64 = 0
    /// Attempts to resume a session that led to a full handshake.
    public var resumptionsRefused: UInt64 = 0
    /// Failed handshakes by kind, without entries for zero.
    public var failures: [TLSError.Code: UInt64] = [:]
    /// Open connections whose certificate was no longer valid, by kind, without entries for zero.
    public var revalidationFailures: [TLSError.Code: UInt64] = [:]

    /// Counters that are all zero.
    public init() {}

    /// Adds the counters of another context.
    public static func += (left: inout TLSCounters, right: TLSCounters) {
        left.fullHandshakes += right.fullHandshakes
        left.resumedHandshakes += right.resumedHandshakes
        left.resumptionsRefused += right.resumptionsRefused
        left.failures.merge(right.failures, uniquingKeysWith: +)
        left.revalidationFailures.merge(right.revalidationFailures, uniquingKeysWith: +)
    }
}

/// Counts the handshakes and failures of a context, and keeps the last failure of each kind for the log.
///
/// It uses a lock, whose cost is small compared with a handshake.
final class TLSCounting: Sendable {
    private struct State {
        var counters = TLSCounters()
        /// The number of failures since the last ``takeRefusals()``, and the last one.
        var refusals: [TLSError.Code: (count: Int, example: TLSError)] = [:]
    }

    private let state = Mutex(State())

    var snapshot: TLSCounters { state.withLock { $0.counters } }

    func handshakeCompleted(resumed: Bool) {
        state.withLock { state in
            if resumed { state.counters.resumedHandshakes += 1 } else { state.counters.fullHandshakes += 1 }
        }
    }

    func resumptionRefused() {
        state.withLock { $0.counters.resumptionsRefused += 1 }
    }

    func failed(_ error: TLSError) {
        state.withLock { state in
            state.counters.failures[error.code, default: 0] += 1
            state.refusals[error.code] = ((state.refusals[error.code]?.count ?? 0) + 1, error)
        }
    }

    func revalidationFailed(_ error: TLSError) {
        state.withLock { state in
            state.counters.revalidationFailures[error.code, default: 0] += 1
            state.refusals[error.code] = ((state.refusals[error.code]?.count ?? 0) + 1, error)
        }
    }

    /// Returns the failures since the last call: one entry for each kind, ordered by its name.
    func takeRefusals() -> [(count: Int, example: TLSError)] {
        let taken = state.withLock { state in
            defer { state.refusals = [:] }
            return state.refusals
        }
        return taken.sorted { $0.key.rawValue < $1.key.rawValue }.map(\.value)
    }
}
