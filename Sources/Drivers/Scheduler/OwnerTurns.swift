import EventModel
import SansIO

/// Lets the store have only some reads and changes of owners at a time. Accounts take turns, so an account with very many calls
/// does not delay those of the others. Changes of buses and rules wait in the same line of the store.
final class OwnerTurns {
    private let waiting = SerialChanges()
    private var underWay = 0
    /// Lets the next one begin, after as many as possible have begun.
    private var goOn: SerialChanges.End?
    private static let mostUnderWay = 256

    /// Runs `action` now or later. It is followed by ``end()``.
    func take(_ account: AccountID, then action: @escaping () -> Void) {
        waiting.run(for: account.number) { [self] next in
            underWay += 1
            if underWay < Self.mostUnderWay { next {} } else { goOn = next }
            action()
        }
    }

    /// What ``take(_:then:)`` began has ended.
    func end() {
        underWay -= 1
        guard let goOn else { return }
        self.goOn = nil
        goOn {}
    }
}
