/// Elements that leave in the order in which they came.
public struct WaitingLine<Element> {
    @usableFromInline var elements: [Element?] = []
    /// The index of the first element. What is before it has left, and is removed in large steps.
    @usableFromInline var head = 0

    /// Creates a line without elements.
    @inlinable public init() {}

    /// The number of elements.
    @inlinable public var count: Int { elements.count - head }

    /// The element that came first.
    @inlinable public var first: Element? { head < elements.count ? elements[head] : nil }

    /// Adds an element behind the others.
    @inlinable public mutating func append(_ element: Element) { elements.append(element) }

    /// Removes the element that came first.
    @inlinable public mutating func popFirst() -> Element? {
        guard head < elements.count else { return nil }
        let element = elements[head]
        elements[head] = nil
        head += 1
        if head == elements.count {
            elements.removeAll(keepingCapacity: elements.count <= 4096)
            head = 0
        } else if head >= 1024, head * 2 >= elements.count {
            elements.removeFirst(head)
            head = 0
        }
        return element
    }
}
