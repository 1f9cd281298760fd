/// Something that takes turns in a ``TurnRing``.
public protocol TurnTaker: AnyObject {
    /// The bytes that are left of its turn; below zero if it has used more.
    var credit: Int { get set }
}

/// Members that take turns by bytes (deficit round robin).
///
/// Each turn is worth the same number of bytes. A member may use more than that once, and then pays with its next turns.
public struct TurnRing<Member: TurnTaker> {
    private let turnBytes: Int
    private var members: [Member] = []
    /// The index of the member whose turn it is. Those before it have left, and are removed in large steps.
    private var first = 0
    private var hasTurn = false

    /// Creates a ring without members.
    public init(turnBytes: Int) { self.turnBytes = turnBytes }

    /// The number of members.
    public var count: Int { members.count - first }

    /// Adds a member behind the others.
    public mutating func enter(_ member: Member) { members.append(member) }

    /// The member whose turn it is; nil when there is none.
    public mutating func next() -> Member? {
        while first < members.count {
            let member = members[first]
            if !hasTurn {
                hasTurn = true
                member.credit = min(member.credit, 0) + turnBytes
            }
            if member.credit > 0 { return member }
            leave()
            enter(member)
        }
        return nil
    }

    /// Removes the member whose turn it is.
    public mutating func leave() {
        first += 1
        hasTurn = false
        guard first >= 64 || first == members.count, first * 2 >= members.count else { return }
        members.removeFirst(first)
        first = 0
    }
}
