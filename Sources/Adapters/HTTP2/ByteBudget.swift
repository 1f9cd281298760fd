/// A limit for the bytes that all connections of one client, or of one event loop, hold together. Belongs to that loop.
package final class ByteBudget {
    private let limit: Int
    private let assured: Int
    private let parent: ByteBudget?
    private var parts: [UInt64: Part] = [:]
    /// The number of this budget among the parts of its parent.
    private var number: UInt64?
    /// How many bytes are held.
    package private(set) var held = 0

    private struct Part {
        weak var budget: ByteBudget?
    }

    /// Creates an unused budget. Bytes taken from it are taken from its parent, too.
    ///
    /// - Parameters:
    ///   - limit: the most bytes.
    ///   - assured: with more bytes than that, the budget takes only half of what the others leave in its parent, so that there
    ///     is always room for one more.
    ///   - parent: the budget that this one is a part of.
    package init(limit: Int, assured: Int = .max, parent: ByteBudget? = nil) {
        self.limit = limit
        self.assured = assured
        self.parent = parent
    }

    deinit {
        if let number { parent?.parts[number] = nil }
    }

    /// The part with that number. It exists while somebody holds it; after that, a new one is as good.
    package func part(_ number: UInt64, limit: Int, assured: Int) -> ByteBudget {
        if let budget = parts[number]?.budget { return budget }
        let budget = ByteBudget(limit: limit, assured: assured, parent: self)
        budget.number = number
        parts[number] = Part(budget: budget)
        return budget
    }

    /// Takes bytes.
    ///
    /// - Returns: false when fewer bytes are left here or in the parent; then none are taken.
    fileprivate func take(_ count: Int) -> Bool {
        let wanted = held + count
        guard wanted <= limit else { return false }
        if let parent {
            guard wanted <= assured || wanted <= (held + parent.limit - parent.held) / 2, parent.take(count) else {
                return false
            }
        }
        held = wanted
        return true
    }

    fileprivate func giveBack(_ count: Int) {
        held -= count
        parent?.giveBack(count)
    }
}

/// One holder's bytes of a ``ByteBudget``. `deinit` gives them back.
package final class HeldBytes {
    private let budget: ByteBudget
    private var count = 0

    /// Creates a holder without bytes.
    package init(_ budget: ByteBudget) {
        self.budget = budget
    }

    deinit {
        budget.giveBack(count)
    }

    /// Takes more bytes.
    ///
    /// - Returns: false when the budget has fewer bytes left.
    package func add(_ more: Int) -> Bool {
        guard budget.take(more) else { return false }
        count += more
        return true
    }
}
