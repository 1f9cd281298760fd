/// Runs work that takes long beside an event loop, and returns to it with the result.
package protocol SidePort {
    func run<Value: Sendable>(_ work: @escaping @Sendable () -> Value, then: @escaping (Value) -> Void)
}

/// Runs the work at once, where there is no other thread.
package struct InlineWork: SidePort {
    package init() {}

    package func run<Value: Sendable>(_ work: @escaping @Sendable () -> Value, then: @escaping (Value) -> Void) {
        then(work())
    }
}
