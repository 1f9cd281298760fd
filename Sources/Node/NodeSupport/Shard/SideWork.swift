import NIOCore
import NIOPosix
import SansIO

/// Runs work that takes long beside the shard, and returns to it with the result.
package struct SideWork: SidePort {
    /// The shard.
    package let eventLoop: any EventLoop

    package init(eventLoop: any EventLoop) {
        self.eventLoop = eventLoop
    }

    package func run<Value: Sendable>(_ work: @escaping @Sendable () -> Value, then: @escaping (Value) -> Void) {
        let then = NIOLoopBound(then, eventLoop: eventLoop)
        NIOThreadPool.singleton.runIfActive(eventLoop: eventLoop, work).whenComplete { result in
            // The threads of the process end only with it.
            if case .success(let value) = result { then.value(value) }
        }
    }
}
