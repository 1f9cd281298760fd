/// Lets concurrent callers share one run of an expensive check, so that requests cannot occupy all threads. Belongs to the shard.
package final class SharedRun<Value> {
    private var waiting: [(Value) -> Void] = []

    package init() {}

    /// Calls `start` unless a run is under way.
    package func join(_ completion: @escaping (Value) -> Void, start: (@escaping (Value) -> Void) -> Void) {
        waiting.append(completion)
        guard waiting.count == 1 else { return }
        start { [self] value in
            let callers = waiting
            waiting = []
            for caller in callers { caller(value) }
        }
    }
}
