import Glibc
import NIOCore

/// Writes to the socket of a channel, past the channel's queue as long as the socket takes everything at once.
///
/// For a short request, the queue and the pipeline cost a third as much as the system call. What the socket does not take goes
/// through the channel, and so does all later output until the channel has written that. The channel also handles every error.
final class SocketWriter {
    private let context: ChannelHandlerContext
    private let channel: any Channel
    /// Valid while the channel is active; nil for a channel without a socket.
    private let descriptor: CInt?
    /// The writes that the channel has taken and not completed.
    private(set) var queuedWrites = 0
    /// The memory of those writes.
    private(set) var queuedBytes: Int = 0
    /// Bytes of all writes so far.
    private(set) var writtenBytes: Int = 0

    /// Creates a writer for a handler. No handler between that one and the socket may write, or change the output.
    init(_ context: ChannelHandlerContext) {
        self.context = context
        channel = context.channel
        descriptor = try? context.pipeline.syncOperations.withUnsafeTransportIfAvailable(of: CInt.self) { $0 }
    }

    /// Writes the readable bytes of a buffer. As with any write to a channel, the channel may call its handlers meanwhile.
    func write(_ buffer: ByteBuffer) {
        writtenBytes &+= buffer.readableBytes
        var taken = 0
        if queuedWrites == 0, let descriptor, channel.isActive {
            taken = buffer.withUnsafeReadableBytes {
                max(0, send(descriptor, $0.baseAddress, $0.count, CInt(MSG_NOSIGNAL | MSG_DONTWAIT)))
            }
        }
        guard taken < buffer.readableBytes else { return }
        var rest = buffer
        rest.moveReaderIndex(forwardBy: taken)
        // A few bytes must not keep a large buffer.
        if rest.readableBytes < rest.capacity / 4 { rest = ByteBuffer(buffer: rest) }
        queuedWrites += 1
        let capacity = rest.capacity
        queuedBytes += capacity
        context.writeAndFlush(NIOAny(rest)).assumeIsolated().whenComplete { [self] _ in
            queuedWrites -= 1
            queuedBytes -= capacity
        }
    }
}
