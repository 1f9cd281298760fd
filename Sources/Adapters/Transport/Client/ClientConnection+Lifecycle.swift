import Glibc
import HTTP2
import NIOCore
import NIOPosix
import SansIO
import TLS

extension ClientConnection {
    /// Connects. The owner gets the result on a later turn.
    func connect() {
        step = .lookup
        // On a later turn, because an event loop that shuts down fails the attempt at once.
        shard.eventLoop.assumeIsolated().execute { [self] in dial() }
    }

    private func dial() {
        guard phase == .connecting else { return }
        let server = shard.connectTo ?? target.endpoint
        guard let dial = ProxyDial(to: server, for: target, shard: shard) else { return dialDirectly(server) }
        proxyDial = dial
        dial.onStep = { [weak self] in self?.step = $0 }
        dial.start { [self] outcome in
            proxyDial = nil
            switch outcome {
            case .tunnel(let channel): take(channel)
            case .direct: dialDirectly(server)
            case .failed(let failure): close(failure)
            }
        }
    }

    private func dialDirectly(_ server: NodeEndpoint) {
        let dial = HostDial(to: server, shard: shard)
        hostDial = dial
        step = .lookup
        dial.start(for: target.account ?? 0, isAllowed: shard.addressFilter(for: target)) { [self] in
            step = .tcp
        } completion: { [self] result in
            hostDial = nil
            switch result {
            case .success(let channel): take(channel)
            case .failure(let error):
                let reason = ConnectFailure.reason(error)
                let words = reason == .connectTimedOut ? "\(step.rawValue) timed out" : ConnectFailure.words(error)
                failure = failure ?? ClientFailure(reason, "cannot connect to \(server): \(words)")
                end()
            }
        }
    }

    /// Takes the channel that connected first. A name can have several addresses, each with its own channel.
    private func take(_ channel: any Channel) {
        guard phase == .connecting else {
            channel.close(promise: nil)
            return
        }
        do {
            try channel.pipeline.syncOperations.addHandler(self)
        } catch {
            failure = ClientFailure(.unreachable, "\(target.endpoint) closed the connection at once")
            channel.close(promise: nil)
            end()
        }
    }

    /// Takes no more streams, and closes when no stream is open.
    func leave() {
        leftByItself = true
        switch phase {
        case .open:
            phase = .leaving
            for stream in streams { stream.leave() }
            owner?.connectionIsLeaving(self, sentAway: false)
            scheduleDrain()
        case .connecting, .handshake, .settling:
            close(ClientFailure(.closed, "this node closes its links"))
        case .leaving:
            for stream in streams { stream.leave() }
        case .closed:
            break
        }
    }

    /// Sends GOAWAY and the closing alert, if the socket takes them, and closes.
    func closeGracefully() {
        guard context != nil, phase != .closed else { return }
        if let tls {
            if let session {
                session.terminate()
                let count = session.fill(into: shard.writeScratch)
                if count > 0 { _ = tls.write(UnsafeRawBufferPointer(rebasing: shard.writeScratch[..<count])) }
            }
            tls.close()
            flushOutput()
        }
        close(lost("the connection to \(target.endpoint) was closed"))
    }

    /// Closes at once.
    func close(_ error: ClientFailure) {
        failure = failure ?? error
        context?.close(promise: nil)
        end()
    }

    /// Reports the end to the owner and the streams. Only the first call counts.
    func end() {
        guard phase != .closed else { return }
        let error = failure ?? lost("\(target.endpoint) closed the connection\(tls?.cipherAdvice ?? "")")
        phase = .closed
        proxyDial.take()?.cancel()
        hostDial.take()?.cancel()
        session = nil
        http1 = nil
        let lostStreams = takeStreams()
        // The owner first, so that nobody starts another stream here when a stream fails.
        owner?.connectionEnded(self, error)
        owner = nil
        for stream in lostStreams { stream.fail(error) }
    }

    /// Ends streams and connections that take too long, and pings a silent peer.
    func checkDeadlines(_ now: UInt64, _ settings: PeerLinkSettings) {
        switch phase {
        case .connecting, .handshake, .settling:
            let limit = step.limit(settings)
            if now - min(now, stepBeganAt) > limit.clampedNanoseconds {
                let text = "cannot connect to \(target.endpoint): \(step.rawValue) timed out after \(limit)"
                close(ClientFailure(.connectTimedOut, text))
            }
        case .open, .leaving:
            checkTrust(now, settings)
            checkStreams(now)
            checkLiveness(now, settings)
            checkIdleness(now, settings)
        case .closed:
            break
        }
    }

    /// Before this time, ``checkDeadlines(_:_:)`` has nothing to do, unless a stream begins or the certificates change.
    func nextCheck(after now: UInt64, _ settings: PeerLinkSettings) -> UInt64 {
        guard phase == .open, pingSentAt == nil, !hasFormerCertificate, tls?.needsRevalidation != true else {
            return now
        }
        var next = (streams.isEmpty ? lastActiveAt : now) + settings.idleTimeout.clampedNanoseconds
        if session != nil { next = min(next, lastReceivedAt + settings.pingInterval.clampedNanoseconds) }
        return streams.reduce(next) { min($0, $1.deadline) }
    }

    private func checkLiveness(_ now: UInt64, _ settings: PeerLinkSettings) {
        if let pingSentAt {
            guard now - min(now, pingSentAt) > (settings.pingTimeout + allowance).clampedNanoseconds else { return }
            // On a slow link the ping may still wait behind earlier data.
            guard !isTakingBytes(within: settings.pingTimeout) else {
                self.pingSentAt = now
                return
            }
            close(lost("\(target.endpoint) did not respond to a ping within \(settings.pingTimeout)"))
        } else if session != nil, now - min(now, lastReceivedAt) > settings.pingInterval.clampedNanoseconds {
            pingSentAt = now
            ping(now)
            drain()
        }
    }

    /// Whether the other side's system has acknowledged data within a time, and more data is on its way. If only the program on
    /// the other side hangs, its system soon has no room for more data.
    func isTakingBytes(within time: Duration) -> Bool {
        guard let options = context?.channel as? any SocketOptionProvider else { return false }
        var isTaking = false
        // On its own loop the channel completes this at once.
        options.getTCPInfo().assumeIsolated().whenSuccess { isTaking = $0.isFlowing(within: time) }
        return isTaking
    }

    private func checkIdleness(_ now: UInt64, _ settings: PeerLinkSettings) {
        guard phase == .open, streams.isEmpty else { return }
        session?.releaseSpareMemory()
        tls?.releaseSpareMemory()
        if now - min(now, lastActiveAt) > settings.idleTimeout.clampedNanoseconds { leave() }
    }
}

extension tcp_info {
    /// Whether data is on its way, and an acknowledgement came within a time.
    func isFlowing(within time: Duration) -> Bool {
        tcpi_unacked > 0 && Int64(tcpi_last_ack_recv) < time.milliseconds
    }
}
