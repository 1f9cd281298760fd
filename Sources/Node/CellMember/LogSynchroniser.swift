import Consensus
import Dispatch

/// Puts a cell's log on disk without blocking the cell's event loop, and reports there, in the order of the calls.
///
/// A call that waited for an earlier one finds most of its entries on disk already, so many calls cost few synchronisations.
/// Belongs to the event loop.
final class LogSynchroniser {
    /// `CellLog.synchronise()` is the one call that may run on another thread, and the completion only passes through it.
    private struct Call: @unchecked Sendable {
        let log: CellLog
        let completion: (LogError?) -> Void
    }

    private let log: CellLog
    private let later: @Sendable (@escaping @Sendable () -> Void) -> Void
    private let queue = DispatchQueue(label: "busbar.log", qos: .userInitiated)

    /// - Parameters:
    ///   - log: the log.
    ///   - later: runs a closure on the event loop that calls ``synchronise(_:)``.
    init(_ log: CellLog, later: @escaping @Sendable (@escaping @Sendable () -> Void) -> Void) {
        (self.log, self.later) = (log, later)
    }

    /// Puts on disk what was appended before the call, and completes with nil or the failure.
    func synchronise(_ completion: @escaping (LogError?) -> Void) {
        let call = Call(log: log, completion: completion)
        queue.async { [later] in
            var failure: LogError?
            do throws(LogError) { try call.log.synchronise() } catch { failure = error }
            later { [failure] in call.completion(failure) }
        }
    }

    /// Waits for the calls that are under way. Their completions still follow.
    func finish() { queue.sync {} }
}
