import SansIO
import Synchronization

/// Bounds the responses that wait for an I/O loop to render them. Beyond the limit the shard renders them itself, which slows it
/// to the pace of rendering.
final class RenderBacklog: Sendable {
    /// Counts a response until it is rendered or dropped.
    private final class Entry: Sendable {
        let response: DeferredResponse
        private let backlog: RenderBacklog

        init(_ response: DeferredResponse, in backlog: RenderBacklog) {
            self.response = response
            self.backlog = backlog
            backlog.bytes.add(response.estimatedBytes, ordering: .relaxed)
        }

        deinit { backlog.bytes.subtract(response.estimatedBytes, ordering: .relaxed) }
    }

    private static let limit: Int = 16 << 20

    private let bytes: Atomic<Int> = Atomic(0)

    /// Returns the response to pass to the loop; nil if the loop is too far behind.
    func admit(_ response: DeferredResponse) -> DeferredResponse? {
        guard bytes.load(ordering: .relaxed) < Self.limit else { return nil }
        let entry = Entry(response, in: self)
        return DeferredResponse(estimatedBytes: response.estimatedBytes) { entry.response.render() }
    }
}
