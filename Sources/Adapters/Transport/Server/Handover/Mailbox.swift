import Glibc
import NIOCore
import NIOPosix
import Synchronization

/// Carries messages to an event loop, in order. The loop takes them once in each round, when it reads from its sockets.
///
/// Tasks would not do: a loop runs tasks until none is left, so busy senders could keep it from its sockets. A pipe signals the messages
/// instead, with one byte for all that are posted before the loop takes them.
final class Mailbox<Message: Sendable>: Sendable {
    private struct State {
        var messages: [Message] = []
        var isSignalled: Bool = false
        var isClosed: Bool = false
        var channel: (any Channel)?
    }

    private final class Reader: ChannelInboundHandler, Sendable {
        typealias InboundIn = ByteBuffer

        private let mailbox: Mailbox
        private let receive: @Sendable ([Message]) -> Void

        init(_ mailbox: Mailbox, _ receive: @escaping @Sendable ([Message]) -> Void) {
            self.mailbox = mailbox
            self.receive = receive
        }

        func channelRead(context: ChannelHandlerContext, data: NIOAny) { receive(mailbox.take(isLast: false)) }

        func channelInactive(context: ChannelHandlerContext) { receive(mailbox.take(isLast: true)) }
    }

    private let state: Mutex<State> = Mutex(State())
    private let readEnd: CInt
    private let writeEnd: CInt

    init() throws {
        var ends: [CInt] = [-1, -1]
        guard pipe(&ends) == 0 else { throw IOError(errnoCode: errno, reason: "pipe") }
        for end in ends { _ = fcntl(end, F_SETFD, FD_CLOEXEC) }
        readEnd = ends[0]
        writeEnd = ends[1]
    }

    deinit {
        Glibc.close(readEnd)
        Glibc.close(writeEnd)
    }

    /// Starts calling `receive` on a loop.
    func open(on eventLoop: any EventLoop, receive: @escaping @Sendable ([Message]) -> Void) async throws {
        // The channel gets a copy, so that a late signal does not meet a broken pipe.
        let input = fcntl(readEnd, F_DUPFD_CLOEXEC, 0)
        guard input >= 0 else { throw IOError(errnoCode: errno, reason: "fcntl") }
        let reader = Reader(self, receive)
        let channel = try await NIOPipeBootstrap(group: eventLoop)
            .channelOption(.maxMessagesPerRead, value: 1)
            .channelInitializer { $0.pipeline.addHandler(reader) }
            .takingOwnershipOfDescriptor(input: input).get()
        state.withLock { $0.channel = channel }
    }

    /// Posts from any thread. The receiver is called even if `messages` is empty.
    func post(_ messages: [Message]) {
        let mustSignal: Bool = state.withLock { state in
            guard !state.isClosed else { return false }
            if state.messages.isEmpty { state.messages = messages } else { state.messages += messages }
            return !exchange(&state.isSignalled, with: true)
        }
        guard mustSignal else { return }
        // The pipe holds at most this byte, so the write neither blocks nor fails.
        var byte: UInt8 = 0
        let written = write(writeEnd, &byte, 1)
        precondition(written == 1, "cannot signal an event loop")
    }

    /// Delivers what has been posted, and drops later messages.
    func close() async {
        guard let channel = state.withLock({ $0.channel.take() }) else { return }
        channel.close(promise: nil)
        try? await channel.closeFuture.get()
    }

    private func take(isLast: Bool) -> [Message] {
        state.withLock { state in
            state.isSignalled = false
            state.isClosed = isLast
            return exchange(&state.messages, with: [])
        }
    }
}
