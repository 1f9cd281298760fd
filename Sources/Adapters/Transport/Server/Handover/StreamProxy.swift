import SansIO

/// Presents a ``LoopStream`` to the shard as if it were the shard's own.
final class StreamProxy: HTTPServerStream, PreparedStream {
    var onPart: (([UInt8]) -> Void)?
    var onEnd: (() -> Void)?
    var onClose: ((HTTPStreamEnd) -> Void)?
    var onDrained: (() -> Void)?
    var onLeaving: (() -> Void)?
    /// Of the message that is being handed over.
    fileprivate var preparation: (any AnyObject & Sendable)?
    /// Of the remaining messages in the present part.
    private var preparations: ArraySlice<(any AnyObject & Sendable)?> = []
    /// Nil once the stream has closed.
    private var post: ((LoopStream.Command) -> Void)?
    private var progress: LoopStream.Progress
    private var givenBytes: Int = 0
    private var hasEnded: Bool = false

    init(isRetired: Bool, post: @escaping (LoopStream.Command) -> Void) {
        progress = LoopStream.Progress(isRetired: isRetired)
        self.post = post
    }

    /// Includes what is on its way to the loop. That never leaves if the stream closes first.
    var unsentBytes: Int { givenBytes - progress.takenBytes + progress.unsentBytes }

    var isRetired: Bool { post == nil || progress.isRetired }

    var isPaused: Bool = false {
        didSet { if isPaused != oldValue { post?(.pause(isPaused)) } }
    }

    func respond(_ response: HTTPResponse) { post?(.respond(response)) }

    func begin(_ response: HTTPResponse) { post?(.begin(response)) }

    func send(_ part: [UInt8]) { give(.send(part), bytes: part.count) }

    func end() {
        hasEnded = true
        post?(.end)
    }

    func reset(code: UInt32) {
        hasEnded = true
        post?(.reset(code: code))
    }

    fileprivate func give(_ command: LoopStream.Command, bytes: Int) {
        guard let post, !hasEnded else { return }
        givenBytes += bytes
        post(command)
    }

    func withNextPreparation(_ handOver: () -> Void) {
        preparation = preparations.popFirst() ?? nil
        handOver()
        preparation = nil
    }

    func receive(_ event: LoopStream.Event) {
        switch event {
        case .opened: break
        case .part(let part, let prepared):
            preparations = prepared[...]
            onPart?(part)
            preparations = []
        case .end: onEnd.take()?()
        case .leaving: onLeaving.take()?()
        case .progress(let latest):
            let hadUnsent = unsentBytes > 0
            progress = latest
            if hadUnsent, unsentBytes == 0 { onDrained?() }
        case .closed(let end, let last):
            let action = onClose
            (progress, post) = (last, nil)
            // The callbacks usually hold this stream.
            (onPart, onEnd, onClose, onDrained, onLeaving) = (nil, nil, nil, nil, nil)
            action?(end)
        }
    }

    /// Closes without a last report, so all output may have left.
    func connectionLost() { receive(.closed(.connectionLost, LoopStream.Progress(takenBytes: givenBytes))) }
}

/// The I/O loop of an accepted channel, which prepares and renders messages for the shard.
package struct ChannelLoop {
    private let proxy: StreamProxy

    /// Nil if the channel's connection is on no I/O loop.
    package init?(_ channel: any PeerChannel) {
        guard let proxy = (channel as? StreamChannel)?.proxy as? StreamProxy else { return nil }
        self.proxy = proxy
    }

    /// During `onMessage`, what the ``ChannelRoute`` has computed from the message.
    package var preparation: (any AnyObject & Sendable)? { proxy.preparation }

    /// Queues a message that the loop renders. The caller keeps it well within the limits of the channel.
    package func send(estimatedBytes: Int, render: @escaping @Sendable () -> [UInt8]) {
        proxy.give(.sendMessage(estimatedBytes: estimatedBytes, render: render), bytes: estimatedBytes)
    }
}
