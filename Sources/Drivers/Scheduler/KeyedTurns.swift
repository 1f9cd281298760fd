import SansIO
import StorePorts

/// Lets changes of the same thing wait for each other. Changes of different things do not wait.
final class KeyedTurns {
    /// Runs when it is its turn, and then calls ``end(_:)``. With an error there is no turn.
    typealias Turn = (StoreError?) -> Void

    private let clock: any ClockPort
    /// Who waits, by the key of what is being changed.
    private var lines: [String: [Turn]] = [:]
    private static let longestLine = 256

    init(clock: any ClockPort) { self.clock = clock }

    /// Takes a turn at once if nobody has it.
    func takeNow(_ key: String) -> Bool {
        guard lines[key] == nil else { return false }
        lines[key] = []
        return true
    }

    /// Whether somebody has a turn with such a key.
    func isTaken(where fits: (String) -> Bool) -> Bool { lines.keys.contains(where: fits) }

    /// Takes a turn now or later.
    func take(_ key: String, then turn: @escaping Turn) {
        guard !takeNow(key) else { return turn(nil) }
        guard let count = lines[key]?.count, count < Self.longestLine else {
            return turn(StoreError(.conflict, "too many changes wait for \(key)"))
        }
        lines[key]?.append(turn)
    }

    /// Ends a turn; the next one begins later.
    func end(_ key: String) {
        guard let next = lines[key]?.first else {
            lines[key] = nil
            return
        }
        lines[key]?.removeFirst()
        clock.yield(for: .node) { next(nil) }
    }

    /// Tells those who wait for a turn that the store has failed. The present turn goes on.
    func refuse(_ key: String, _ error: StoreError) {
        guard let line = lines[key], !line.isEmpty else { return }
        lines[key] = []
        for turn in line { turn(error) }
    }
}
