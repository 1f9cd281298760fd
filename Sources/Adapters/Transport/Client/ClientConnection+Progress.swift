import HTTP2
import SansIO

/// Deadlines that follow the progress of a link to a node.
extension ClientConnection {
    /// Pings that may be open, and that may be sent in ten seconds. A listener accepts 100 in that time.
    static let maximumProbes: UInt32 = 40

    /// How much longer than usual the peer may be silent.
    var allowance: Duration { shard.toleratesSlowLinks ? progress.allowance : .zero }

    /// Whether output must wait for pongs, because the progress of further bytes could not be seen.
    var awaitsProbes: Bool { shard.toleratesSlowLinks && progress.openProbes >= Int(Self.maximumProbes) }

    func ping(_ now: UInt64) {
        session?.ping()
        progress.probed(at: .nanoseconds(now))
    }

    /// Puts a ping between the parts of a long body. The pongs show progress that the buffers on the way hide.
    func markOutput() {
        guard shard.toleratesSlowLinks else { return }
        let now = shard.now
        if probeBudget.spend(now: now) { ping(now) }
    }

    /// Ends the streams whose time is up, unless the link is the reason and still makes progress.
    func checkStreams(_ now: UInt64) {
        for stream in streams where stream.deadline <= now {
            guard let problem = problem(ofLate: stream, now) else { continue }
            cancel(stream)
            stream.fail(ClientFailure(.timedOut, "\(target.endpoint) \(problem)", mayHaveArrived: true))
        }
    }

    private func problem(ofLate stream: ClientStream, _ now: UInt64) -> String? {
        let unanswered = "did not respond in time"
        guard let patience = stream.patience, let session else { return unanswered }
        let began = Duration.nanoseconds(stream.deadline) - patience
        var wait = stream.wait ?? LinkProgress.Wait(timeout: patience, began: began)
        defer { stream.wait = wait }
        progress.heard(at: .nanoseconds(lastReceivedAt))
        let position = session.position(of: stream.id)
        switch progress.judge(&wait, position: position, grace: allowance, now: .nanoseconds(now)) {
        case .wait: return nil
        case .unanswered: return unanswered
        case .stalled: return isTakingBytes(within: patience) ? nil : unanswered + ", and nothing arrives from it"
        case .probe:
            guard probeBudget.spend(now: now) else { return nil }
            ping(now)
            scheduleDrain()
            return nil
        }
    }
}
