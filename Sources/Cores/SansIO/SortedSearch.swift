extension RandomAccessCollection where Index == Int {
    /// Finds a point in the order by binary search.
    ///
    /// - Parameter isBefore: true for all elements before the point, and false for the others.
    /// - Returns: the index of the first element after the point, or `endIndex`.
    @inlinable
    public func orderedIndex(notBefore isBefore: (Element) -> Bool) -> Int {
        var low = startIndex
        var high = endIndex
        while low < high {
            let middle = (low + high) / 2
            if isBefore(self[middle]) { low = middle + 1 } else { high = middle }
        }
        return low
    }
}

extension RandomAccessCollection where Index == Int, Element: Comparable {
    /// Whether an ordered collection contains an element.
    @inlinable
    public func containsInOrder(_ element: Element) -> Bool {
        let place = orderedIndex(notBefore: { $0 < element })
        return place < endIndex && self[place] == element
    }
}
