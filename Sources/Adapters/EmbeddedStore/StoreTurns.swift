import DequeModule
import SansIO

/// Work that waits in front of a thread of the store. Accounts take turns by bytes, and so do the places of each account.
///
/// A place is whatever must see its work done in the order of the calls, such as a queue. All its work waits in one line, even
/// if the place changes hands meanwhile.
struct StoreTurns<Place: Hashable, Work> {
    struct Item {
        var work: Work
        var bytes: Int
    }

    private final class Line: TurnTaker {
        let place: Place
        let owner: Owner
        var credit = 0
        var works = Deque<Item>()

        init(_ place: Place, of owner: Owner) {
            self.place = place
            self.owner = owner
        }
    }

    private final class Owner: TurnTaker {
        let account: UInt64?
        var credit = 0
        var lines: TurnRing<Line>

        init(_ account: UInt64?, turnBytes: Int) {
            self.account = account
            lines = TurnRing(turnBytes: turnBytes)
        }
    }

    private let turnBytes: Int
    private var ring: TurnRing<Owner>
    private var owners: [UInt64?: Owner] = [:]
    private var lines: [Place: Line] = [:]

    /// Creates turns that are worth so many bytes.
    init(turnBytes: Int) {
        self.turnBytes = turnBytes
        ring = TurnRing(turnBytes: turnBytes)
    }

    /// Whether nothing waits.
    var isEmpty: Bool { lines.isEmpty }

    /// Whether work of the place waits.
    func contains(_ place: Place) -> Bool { lines[place] != nil }

    /// Lets work wait behind all other work of the place. `account` is asked only when nothing of the place waits.
    mutating func add(_ work: Work, bytes: Int, at place: Place, of account: @autoclosure () -> UInt64?) {
        let item = Item(work: work, bytes: bytes)
        if let line = lines[place] { return line.works.append(item) }
        let line = Line(place, of: owner(account()))
        line.works.append(item)
        lines[place] = line
        line.owner.lines.enter(line)
    }

    private mutating func owner(_ account: UInt64?) -> Owner {
        if let owner = owners[account] { return owner }
        let owner = Owner(account, turnBytes: turnBytes)
        owners[account] = owner
        ring.enter(owner)
        return owner
    }

    /// Removes the work whose turn it is.
    mutating func next() -> Item? {
        guard let owner = ring.next(), let line = owner.lines.next(), let first = line.works.popFirst() else {
            return nil
        }
        line.credit -= first.bytes
        owner.credit -= first.bytes
        guard line.works.count == 0 else { return first }
        owner.lines.leave()
        lines[line.place] = nil
        if owner.lines.count == 0 {
            ring.leave()
            owners[owner.account] = nil
        }
        return first
    }
}
