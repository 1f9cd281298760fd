/// Deliveries that are durable in the intake journal and may not begin yet.
package final class HeldDeliveries {
    private var starts: [() -> Void] = []

    package init() {}

    /// Keeps what begins deliveries until ``release()``.
    func hold(_ start: @escaping () -> Void) { starts.append(start) }

    /// Begins all of them. Further calls do nothing.
    package func release() {
        let ready = starts
        starts = []
        for start in ready { start() }
    }
}
