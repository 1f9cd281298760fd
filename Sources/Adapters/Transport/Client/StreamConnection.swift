import Glibc
import HTTP2
import NIOCore
import SansIO
import TLS

/// The socket and the TLS session of an ``OutboundStream``. It belongs to their event loop.
final class StreamConnection: ChannelDuplexHandler {
    typealias InboundIn = ByteBuffer
    typealias OutboundIn = NIOAny
    typealias OutboundOut = ByteBuffer

    private enum Phase { case connecting, open, leaving, closed }

    /// How long a server has to take the last bytes and to close its side.
    private static let linger: TimeAmount = .seconds(2)
    /// How long sent bytes may stay unacknowledged, or wait for a closed window.
    private static let stallMilliseconds: SocketOptionValue = 60_000
    private static let narrowReadBytes: Int = 8 << 10
    /// Linux doubles it. Without it, each buffer can grow to megabytes, which count for the node's cgroup.
    private static let narrowSocketBytes: SocketOptionValue = 64 << 10
    /// What a write that waits takes beside its bytes.
    private static let writeOverheadBytes: Int = 512

    private let route: StreamRoute
    private let shard: ClientShard
    private var report: ((OutboundStream.Event) -> Void)?
    private var phase: Phase = .connecting
    private var proxyDial: ProxyDial?
    private var hostDial: HostDial?
    private var deadline: Scheduled<Void>?
    private var context: ChannelHandlerContext?
    private var tls: TLSSession?
    private var unsentBytes: Int = 0
    /// Whether the owner has not taken the last bytes yet.
    private var isAhead: Bool = false

    init(_ route: StreamRoute, on eventLoop: any EventLoop, report: @escaping (OutboundStream.Event) -> Void) {
        (self.route, self.report) = (route, report)
        shard = ClientShard(
            eventLoop: eventLoop,
            tls: route.tls,
            http2: PeerLinkSettings().http2,
            connectTimeout: route.stepTimeout,
            isAllowed: route.isAllowed
        )
        (shard.proxy, shard.lookups) = (route.proxy, route.lookups)
    }

    func connect() {
        guard let dial = ProxyDial(to: route.server, for: ClientTarget(route), shard: shard) else {
            return dialDirectly()
        }
        proxyDial = dial
        begin(.lookup)
        dial.onStep = { [weak self] in self?.begin($0) }
        dial.start { [self] outcome in
            proxyDial = nil
            switch outcome {
            case .tunnel(let channel): take(channel)
            case .direct: dialDirectly()
            case .failed(let failure): end(failure)
            }
        }
    }

    func send(_ bytes: [UInt8]) {
        guard phase == .open else { return }
        guard unsentBytes <= route.maximumUnsentBytes else {
            return end(ClientFailure(.overloaded, "\(route.server) does not read what is sent to it"))
        }
        guard let tls else { return write(ByteBuffer(bytes: bytes)) }
        if let error = bytes.withUnsafeBytes(tls.write) { return fail(error) }
        flushTLS()
    }

    func readMore() {
        isAhead = false
        context?.read()
    }

    /// Closes only the output at first: closing a socket with unread input resets it, which can discard the last bytes sent.
    func leave() {
        let reason = ClientFailure(.closed, "the connection to \(route.server) was closed")
        guard phase != .leaving else { return }
        guard phase == .open, let context else { return end(reason) }
        phase = .leaving
        deadline = shard.eventLoop.assumeIsolated().scheduleTask(in: Self.linger) { [self] in end(reason) }
        tls?.close()
        flushTLS()
        context.writeAndFlush(wrapOutboundOut(ByteBuffer())).assumeIsolated().whenSuccess { [self] in
            self.context?.close(mode: .output, promise: nil)
        }
        readMore()
    }

    func handlerAdded(context: ChannelHandlerContext) { self.context = context }

    func handlerRemoved(context: ChannelHandlerContext) { self.context = nil }

    func read(context: ChannelHandlerContext) {
        if !isAhead { context.read() }
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        guard phase == .connecting || phase == .open else { return }
        let bytes = unwrapInboundIn(data)
        guard let tls else { return pass(Array(buffer: bytes)) }
        tls.receive(bytes)
        defer { tls.releaseInput() }
        if phase == .connecting { shakeHands(tls) }
        if phase == .open { decrypt(tls) }
    }

    func channelInactive(context: ChannelHandlerContext) { endByServer() }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        end(ClientFailure(.reset, "the connection to \(route.server) failed: \(ConnectFailure.words(error))"))
    }

    private func begin(_ step: ConnectStep) {
        deadline?.cancel()
        let limit = TimeAmount.milliseconds(route.stepTimeout.milliseconds)
        deadline = shard.eventLoop.assumeIsolated().scheduleTask(in: limit) { [self] in
            refuse(.connectTimedOut, "\(step.rawValue) timed out")
        }
    }

    private func dialDirectly() {
        let dial = HostDial(to: route.server, shard: shard)
        hostDial = dial
        begin(.lookup)
        dial.start(for: route.account, isAllowed: route.isAllowed) { [self] in
            begin(.tcp)
        } completion: { [self] result in
            hostDial = nil
            switch result {
            case .success(let channel): take(channel)
            case .failure(let error):
                switch ConnectFailure.reason(error) {
                // Accounts read this, and are not told what names of the private network lead to.
                case .addressNotAllowed: refuse(.addressNotAllowed, "its address is not allowed")
                case .connectTimedOut: refuse(.connectTimedOut, "\(ConnectStep.tcp.rawValue) timed out")
                case let reason: refuse(reason, ConnectFailure.words(error))
                }
            }
        }
    }

    private func take(_ channel: any Channel) {
        guard phase == .connecting, (try? channel.pipeline.syncOperations.addHandler(self)) != nil else {
            channel.close(promise: nil)
            return endByServer()
        }
        let stall = ChannelOptions.Types.SocketOption(level: .tcp, name: .init(rawValue: TCP_USER_TIMEOUT))
        try? channel.syncOptions?.setOption(stall, value: Self.stallMilliseconds)
        do {
            if route.isNarrow { try narrow(channel) }
        } catch {
            return refuse(.unreachable, ConnectFailure.words(error))
        }
        guard route.usesTLS else { return becomeOpen() }
        begin(.tls)
        do {
            let tls = try TLSSession(context: route.tls, serverName: route.server.host)
            self.tls = tls
            shakeHands(tls)
        } catch {
            fail(error)
        }
    }

    private func narrow(_ channel: any Channel) throws {
        let reads: FixedSizeRecvByteBufferAllocator = FixedSizeRecvByteBufferAllocator(capacity: Self.narrowReadBytes)
        try channel.syncOptions?.setOption(.recvAllocator, value: reads)
        try channel.syncOptions?.setOption(.socketOption(.so_rcvbuf), value: Self.narrowSocketBytes)
        try channel.syncOptions?.setOption(.socketOption(.so_sndbuf), value: Self.narrowSocketBytes)
    }

    private func shakeHands(_ tls: TLSSession) {
        switch tls.handshake() {
        case .needsInput: flushTLS()
        case .failed(let error): fail(error)
        case .complete:
            flushTLS()
            if let problem = ClientTarget(route).problem(tls) { end(problem) } else { becomeOpen() }
        }
    }

    private func becomeOpen() {
        guard phase == .connecting else { return }
        phase = .open
        deadline.take()?.cancel()
        report?(.opened)
    }

    private func decrypt(_ tls: TLSSession) {
        var plain: [UInt8] = []
        var result = tls.read(into: shard.readScratch)
        while case .bytes(let count) = result {
            plain += shard.readScratch[..<count]
            result = tls.read(into: shard.readScratch)
        }
        if !plain.isEmpty { pass(plain) }
        switch result {
        case .bytes, .needsInput: flushTLS()
        case .closed: endByServer()
        case .failed(let error): fail(error)
        }
    }

    private func pass(_ bytes: [UInt8]) {
        isAhead = true
        report?(.bytes(bytes))
    }

    private func flushTLS() {
        guard let tls, tls.outputBytes > 0 else { return }
        var output = ByteBuffer()
        tls.swapOutput(with: &output)
        write(output)
    }

    private func write(_ bytes: ByteBuffer) {
        let count = bytes.readableBytes
        unsentBytes += count
        guard let written = context?.writeAndFlush(wrapOutboundOut(bytes)).assumeIsolated() else { return }
        written.whenComplete { [self] _ in unsentBytes -= count }
        guard unsentBytes > 0, let buffers = route.unsentBuffers else { return }
        guard let held = LentBytes(count + Self.writeOverheadBytes, of: buffers.budget(of: route.account)) else {
            return end(
                ClientFailure(.overloaded, "the account has no memory left for what \(route.server) does not read")
            )
        }
        written.whenComplete { _ in withExtendedLifetime(held) {} }
    }

    /// The alert tells the server the reason.
    private func fail(_ error: TLSError) {
        let reason: ClientFailure.Reason = phase == .connecting || error.code == .refusedByPeer ? .handshake : .reset
        let failure = ClientFailure(reason, "TLS with \(route.server) failed: \(error.reason)")
        let report = report.take()
        flushTLS()
        end(failure)
        report?(.closed(failure.httpClientFailure))
    }

    private func refuse(_ reason: ClientFailure.Reason, _ problem: String) {
        end(ClientFailure(reason, "cannot connect to \(route.server): \(problem)"))
    }

    private func endByServer() {
        let when = phase == .connecting && tls != nil ? " during the TLS handshake\(tls?.cipherAdvice ?? "")" : ""
        end(ClientFailure(.reset, "\(route.server) closed the connection\(when)"))
    }

    /// Only the first call counts.
    private func end(_ failure: ClientFailure) {
        guard phase != .closed else { return }
        phase = .closed
        deadline.take()?.cancel()
        proxyDial.take()?.cancel()
        hostDial.take()?.cancel()
        context?.close(promise: nil)
        report.take()?(.closed(failure.httpClientFailure))
    }
}
