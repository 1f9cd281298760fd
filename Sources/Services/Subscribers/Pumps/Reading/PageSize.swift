import SansIO

/// How many events a read asks for. A page lasts about a second, so a slow consumer holds little memory.
struct PageSize {
    private static let largest: Int = 1_024
    private static let initial: Int = 16

    private(set) var events: Int = PageSize.initial
    private var takenAt: Timestamp?

    mutating func notePage(at now: Timestamp) { takenAt = now }

    /// Notes that the next page is needed.
    mutating func adapt(at now: Timestamp) {
        guard let taken = takenAt.take() else { return }
        events = now - taken < .seconds(1) ? min(Self.largest, events * 4) : max(1, events / 2)
    }

    mutating func noteFailure() {
        takenAt = nil
        events = max(Self.initial, events / 2)
    }
}
