import HTTP2
import NIOCore
import NIOHTTP1
import SansIO
import Synchronization
import TLS

extension ServerConnection {
    /// Takes bytes from the socket of a TLS connection.
    func encryptedReceived(_ bytes: ByteBuffer) {
        guard let tls, context != nil else { return }
        if phase == .handshake, deferHandshake(bytes) { return }
        tls.receive(bytes)
        defer { tls.releaseInput() }
        if phase == .handshake {
            switch stepHandshake(tls) {
            case .needsInput:
                flushOutput()
                return
            case .failed:
                shard.counters.handshakeFailures.increment()
                // The alert tells the client the reason, so it must be sent before the socket closes.
                closeGracefully()
                return
            case .complete:
                shard.counters.handshakes.increment()
                flushOutput()
                chooseProtocol(tls)
            }
        }
        readDecrypted(tls)
    }

    private func chooseProtocol(_ tls: TLSSession) {
        if tls.applicationProtocol == "h2" {
            startHTTP2()
        } else if shard.tls?.configuration.applicationProtocols == .http2 {
            // The client uses no ALPN, and this listener speaks only HTTP/2.
            shard.counters.protocolErrors.increment()
            closeGracefully()
        } else {
            startHTTP1(ByteBuffer())
        }
    }

    /// Decrypts everything that was received. The size of a read limits the work.
    private func readDecrypted(_ tls: TLSSession) {
        while phase == .http1 || phase == .http2 {
            switch tls.read(into: shard.readScratch) {
            case .bytes(let count):
                let bytes = UnsafeRawBufferPointer(rebasing: shard.readScratch[..<count])
                if phase == .http2 { http2Received(bytes) } else { http1Received(ByteBuffer(bytes: bytes)) }
            case .needsInput:
                return
            case .closed:
                hasReceivedCloseNotify = true
                inputClosed()
                return
            case .failed:
                if tls.isOverMessageLimit {
                    shard.counters.hit(.handshakeMessages)
                } else {
                    shard.counters.protocolErrors.increment()
                }
                closeGracefully()
                return
            }
        }
    }

    /// Takes bytes from the socket of a plain-text connection.
    func plainReceived(_ bytes: ByteBuffer) {
        switch phase {
        case .proxyHeader:
            proxyHeaderReceived(bytes)
        case .sniff:
            var bytes = bytes
            sniffed.writeBuffer(&bytes)
            sniff()
        case .http1:
            http1Received(bytes)
        case .http2:
            bytes.withUnsafeReadableBytes(http2Received)
        case .handshake, .closing, .closed:
            break
        }
    }

    private func sniff() {
        let preface: StaticString = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"
        let expected = UnsafeBufferPointer(start: preface.utf8Start, count: preface.utf8CodeUnitCount)
        let matches = zip(sniffed.readableBytesView, expected).allSatisfy { $0 == $1 }
        let bytes = sniffed
        if !matches || !shard.configuration.acceptsPlainTextHTTP2 {
            sniffed = ByteBuffer()
            startHTTP1(bytes)
        } else if bytes.readableBytes >= expected.count {
            sniffed = ByteBuffer()
            startHTTP2()
            bytes.withUnsafeReadableBytes(http2Received)
        }
    }

    /// Adds the HTTP/1.1 handler behind this one and gives it the bytes that have come already.
    func startHTTP1(_ bytes: ByteBuffer) {
        guard let context else { return }
        let info = connectionInfo(majorVersion: 1)
        let handler = HTTP1Handler(connection: self, info: info)
        joinClient(info)
        begin(.http1)
        http1 = handler
        do {
            try context.pipeline.syncOperations.addHandler(handler, position: .after(self))
        } catch {
            closeNow()
            return
        }
        if bytes.readableBytes > 0 { http1Received(bytes) }
    }

    private func http1Received(_ bytes: ByteBuffer) {
        guard let http1 else { return }
        http1.bytesReceived(bytes.readableBytes)
        defer { http1.bytesHandled() }
        var rest = bytes
        if phase == .http1, !http1.hasDecoder { http1.readCommonRequests(&rest) }
        guard phase == .http1, http1.takesInput, rest.readableBytes > 0, let context else { return }
        if !http1.hasDecoder {
            var limits = NIOHTTPDecoderLimitConfiguration()
            limits.maxHeaderFieldSize = shard.configuration.maximumHeaderBytes
            limits.maxHeaderListSize = shard.configuration.maximumHeaderBytes
            limits.maxHeaderFieldCount = shard.configuration.maximumHeaderCount
            let decoder = ByteToMessageHandler(HTTPRequestDecoder(limitConfiguration: limits))
            do { try context.pipeline.syncOperations.addHandler(decoder, position: .after(self)) } catch {
                return closeNow()
            }
            http1.use(decoder)
        }
        while phase == .http1, http1.takesInput, rest.readableBytes > 0 {
            context.fireChannelRead(wrapInboundOut(http1.pieceForDecoder(from: &rest)))
            http1.pieceDecoded()
        }
    }

    /// The description of the connection that its requests carry.
    func connectionInfo(majorVersion: Int) -> HTTPConnectionInfo {
        let info: HTTPConnectionInfo = HTTPConnectionInfo(
            remoteAddress: context?.channel.remoteAddress?.ipAddress ?? "",
            isSecure: tls != nil,
            majorVersion: majorVersion,
            clientIdentity: tls?.peerIdentity
        )
        return proxyReport.flatMap { shard.configuration.trustedProxies?.describe(info, with: $0) } ?? info
    }

    /// Finds the client's budget for the bodies of requests: that of the account that its certificate names (architecture §6),
    /// else that of its address.
    func joinClient(_ info: HTTPConnectionInfo) {
        guard client == nil else { return }
        var key = "address " + address
        for uri in info.clientIdentity?.uris ?? [] {
            let parts = uri.split(separator: "/", omittingEmptySubsequences: false)
            if parts.count > 4, parts[3] == "account" { key = "account \(parts[2]) \(parts[4])" }
        }
        client = (key, shard.limits.budgets.withLock { $0.join(key) })
        link = shard.loopEnd?.add(self)
    }

    /// Begins to count the body of a request with these fields.
    func holdBody(_ fields: [HTTPField]) -> HeldBytes {
        var name: String?
        if let headerProxies { name = noteClient(of: fields, behind: headerProxies) }
        if let link, shard.limits.knowsSenders { return link.holdBody(fields, from: name) }
        return HeldBytes(budget(of: shard.senders?.sender(of: fields, claim: claim), from: name))
    }

    /// The budget for the bodies of a sender. Many accounts can share an address, so each one that signs has its own budget, and
    /// each one that a header only names has its own part of the address's budget. `name` is the client that a proxy has named.
    func budget(of sender: HTTPSender?, from name: String?) -> ByteBudget {
        if let name { return shard.limits.budgets.withLock { $0.budget(of: sender, at: $0.forwarded(name)) } }
        // A body comes only after the protocol was chosen, and then the client is known.
        guard let own = client?.budget else { return ByteBudget(limit: 0) }
        guard let sender else { return own }
        if let lastBudget, lastBudget.sender == sender { return lastBudget.budget }
        let budget: ByteBudget = shard.limits.budgets.withLock { $0.budget(of: sender, at: own) }
        lastBudget = (sender, budget)
        return budget
    }

    /// Enters a phase.
    func begin(_ phase: Phase) {
        endRest()
        self.phase = phase
        phaseStartedAt = NIODeadline.now().uptimeNanoseconds
        lastActiveAt = phaseStartedAt
    }
}
