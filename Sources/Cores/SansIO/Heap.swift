/// A heap: returns its least element immediately, and adds and removes elements in O(log n). Each node has four
/// children.
public struct Heap<Element: Comparable> {
    @usableFromInline var nodes: [Element]

    /// Creates a heap with these elements.
    @inlinable
    public init(_ elements: [Element] = []) {
        nodes = elements
        guard nodes.count > 1 else { return }
        for parent in stride(from: (nodes.count - 2) / 4, through: 0, by: -1) { sink(nodes[parent], from: parent) }
    }

    /// The elements in no particular order.
    @inlinable public var elements: [Element] { nodes }

    /// The number of elements.
    @inlinable public var count: Int { nodes.count }

    /// The least element.
    @inlinable public var first: Element? { nodes.first }

    /// Adds an element.
    @inlinable
    public mutating func insert(_ element: Element) {
        nodes.append(element)
        nodes.withUnsafeMutableBufferPointer { nodes in
            var position = nodes.count - 1
            while position > 0 {
                let parent = (position - 1) / 4
                guard element < nodes[parent] else { break }
                nodes[position] = nodes[parent]
                position = parent
            }
            nodes[position] = element
        }
    }

    /// Removes the least element.
    @inlinable
    @discardableResult
    public mutating func removeFirst() -> Element? {
        guard let first = nodes.first, let last = nodes.popLast() else { return nil }
        if !nodes.isEmpty { sink(last, from: 0) }
        return first
    }

    /// Puts an element at a position, or further down while it has a lesser child.
    @inlinable
    mutating func sink(_ element: Element, from place: Int) {
        nodes.withUnsafeMutableBufferPointer { nodes in
            var position = place
            while true {
                let firstChild = position * 4 + 1
                guard firstChild < nodes.count else { break }
                var least = firstChild
                for child in firstChild + 1..<max(firstChild + 1, min(firstChild + 4, nodes.count))
                where nodes[child] < nodes[least] {
                    least = child
                }
                guard nodes[least] < element else { break }
                nodes[position] = nodes[least]
                position = least
            }
            nodes[position] = element
        }
    }
}

extension Heap: Sendable where Element: Sendable {}
