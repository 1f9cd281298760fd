import NIOCore
import NIOPosix
import SansIO

/// Runs work that takes long beside the shard, and returns to it with the result.
struct SideWork: SidePort {
    /// The shard.
    let eventLoop: any EventLoop

    init(eventLoop: any EventLoop) {
        self.eventLoop = eventLoop
    }

    func run<Value: Sendable>(_ work: @escaping @Sendable () -> Value, then: @escaping (Value) -> Void) {
        let then = NIOLoopBound(then, eventLoop: eventLoop)
        NIOThreadPool.singleton.runIfActive(eventLoop: eventLoop, work).whenComplete { result in
            // The threads of the process end only with it.
            if case .success(let value) = result { then.value(value) }
        }
    }
}
