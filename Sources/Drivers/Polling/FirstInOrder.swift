/// The first elements in an order, out of many that come one by one. Each costs little, however many there are.
package struct FirstInOrder<Element> {
    private let limit: Int
    private let isBefore: (Element, Element) -> Bool
    private var kept: [Element] = []
    private var left = 0

    package init(_ limit: Int, by isBefore: @escaping (Element, Element) -> Bool) {
        (self.limit, self.isBefore) = (limit, isBefore)
    }

    package mutating func add(_ element: Element) {
        kept.append(element)
        if kept.count >= 16 * limit { choose() }
    }

    private mutating func choose() {
        kept.sort(by: isBefore)
        left += max(0, kept.count - limit)
        kept = Array(kept.prefix(limit))
    }

    /// The first elements in their order, and the number of the others.
    package mutating func take() -> (first: [Element], others: Int) {
        choose()
        defer { (kept, left) = ([], 0) }
        return (kept, left)
    }
}
