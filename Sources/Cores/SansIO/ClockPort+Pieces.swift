extension ClockPort {
    /// Calls `body` for each element in order, a few in each turn, so that long lists do not keep the shard from other work.
    /// The first ones run inside this call, and few elements need no further turn.
    ///
    /// - Parameters:
    ///   - elements: the elements. They are kept until the end.
    ///   - count: how many elements a turn handles.
    ///   - pause: the time between two turns, so that the store can handle what `body` asks of it. Even without one, the shard
    ///     takes in what came from outside before the next turn.
    ///   - body: handles one element.
    ///   - then: runs after the last element.
    public func inPieces<Element>(
        _ elements: ArraySlice<Element>,
        of count: Int = 256,
        pause: Duration = .zero,
        _ body: @escaping (Element) -> Void,
        then: @escaping () -> Void
    ) {
        for element in elements.prefix(count) { body(element) }
        let rest = elements.dropFirst(count)
        guard !rest.isEmpty else { return then() }
        let goOn = { [self] in inPieces(rest, of: count, pause: pause, body, then: then) }
        if pause > .zero { _ = schedule(after: pause, goOn) } else { yield(then: goOn) }
    }
}
