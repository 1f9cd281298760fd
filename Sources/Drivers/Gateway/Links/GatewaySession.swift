import EventModel
import SansIO

/// A gateway's end of one channel to a hosting cell. It trusts nothing that the cell sends.
final class GatewaySession {
    enum Outcome {
        case result([UInt8])
        /// The call did not run, and may be repeated.
        case notRun(Decline?)
        /// The call may have run.
        case lost
    }

    /// A call that awaits its outcome.
    struct Ticket {
        fileprivate let session: GatewaySession
        fileprivate let number: UInt64

        /// Drops the call without running its completion.
        func cancel() { session.cancel(number) }

        func endWait() {
            guard let call = session.calls[number] else { return }
            session.multiplexer.send(GatewayFrame(kind: .endWait, number: number), from: call.payer)
        }
    }

    private struct Call {
        let payer: Payer
        let startedAt: Int
        let timeoutSeconds: Int
        let admit: (Int) -> Bool
        let completion: (Outcome) -> Void
        var queued: Multiplexer<Payer>.Queued?
        var received: [UInt8] = []

        var isSent: Bool { queued?.isSent ?? true }
    }

    let node: NodeIdentity
    /// The accounts that the node's certificate covers.
    let scope: AccountScope

    private let multiplexer: Multiplexer<Payer>
    private var calls: [UInt64: Call] = [:]
    private var lastNumber: UInt64 = 0
    private var seconds: Int = 0
    private var isRetired: Bool = false
    /// The accounts that the cell has declined. Probes ask about them, so that large requests are not sent again and again.
    private var declined: [AccountID: (reason: Decline, isProbing: Bool)] = [:]

    /// How long a call may wait for a congested channel.
    private static let sendTimeoutSeconds: Int = 30

    init(_ channel: any PeerChannel, node: NodeIdentity, trustDomain: String, clock: any ClockPort) {
        self.node = node
        scope = AccountScope(channel.identity, trustDomain: trustDomain)
        multiplexer = Multiplexer(channel, clock: clock)
        multiplexer.onFrame = { [weak self] in self?.receive($0) }
        multiplexer.onClose = { [weak self] in self?.abandon { _ in true } }
    }

    var takesCalls: Bool { multiplexer.isOpen && !isRetired }
    var isIdle: Bool { calls.isEmpty }

    /// Takes no further calls, and lets the open ones finish.
    func retire() { isRetired = true }

    func close() { multiplexer.close() }

    func endWaits() {
        for number in calls.keys.sorted() { Ticket(session: self, number: number).endWait() }
    }

    /// Makes a call, and completes on a later turn. `admit` decides whether the result may grow to a number of bytes.
    @discardableResult
    func call(
        _ kind: GatewayFrame.Kind,
        _ message: [UInt8],
        payer: Payer = .gateway,
        timeoutSeconds: Int = 10,
        admit: @escaping (Int) -> Bool = { $0 <= 1_024 },
        completion: @escaping (Outcome) -> Void
    ) -> Ticket {
        lastNumber += 1
        var call = Call(
            payer: payer,
            startedAt: seconds,
            timeoutSeconds: timeoutSeconds,
            admit: admit,
            completion: completion
        )
        call.queued = multiplexer.send(GatewayFrame(kind: kind, number: lastNumber, payload: message[...]), from: payer)
        calls[lastNumber] = call
        return Ticket(session: self, number: lastNumber)
    }

    /// Remembers that the cell does not serve an account at present, if `reason` says so.
    func note(_ reason: Decline?, about account: AccountID) {
        guard let reason, reason == .paused || reason == .notHosted, declined[account] == nil else { return }
        declined[account] = (reason, false)
    }

    /// Why the cell last declined an account; nil if it serves the account. Asks the cell whether that has changed.
    func recheck(_ account: AccountID) -> Decline? {
        guard let entry = declined[account] else { return nil }
        guard !entry.isProbing else { return entry.reason }
        declined[account]?.isProbing = true
        var message: [UInt8] = []
        message.appendInteger(account.number)
        call(.probe, message) { [weak self] outcome in
            self?.declined[account] = nil
            if case .notRun(let reason) = outcome { self?.note(reason, about: account) }
        }
        return entry.reason
    }

    /// Called once a second.
    func tick() {
        seconds += 1
        if multiplexer.channel.isRetired { retire() }
        if seconds % 60 == 0 { declined = declined.filter(\.value.isProbing) }
        abandon { seconds - $0.startedAt > ($0.isSent ? $0.timeoutSeconds : Self.sendTimeoutSeconds) }
    }

    private func receive(_ frame: GatewayFrame) {
        guard frame.kind == .result || frame.kind == .declined, var call = calls.removeValue(forKey: frame.number)
        else { return }
        guard call.isSent, call.admit(call.received.count + frame.payload.count) else {
            withdraw(call, frame.number)
            return call.completion(.lost)
        }
        guard frame.kind == .result else {
            let reason = frame.payload.first.flatMap(Decline.init)
            if reason == .notServing { retire() }
            return call.completion(reason == nil || reason == .responseDropped ? .lost : .notRun(reason))
        }
        call.received += frame.payload
        if frame.isLast { call.completion(.result(call.received)) } else { calls[frame.number] = call }
    }

    @discardableResult
    private func cancel(_ number: UInt64) -> Call? {
        guard let call = calls.removeValue(forKey: number) else { return nil }
        withdraw(call, number)
        return call
    }

    private func withdraw(_ call: Call, _ number: UInt64) {
        call.queued.map(multiplexer.withdraw)
        multiplexer.sendNow(GatewayFrame(kind: .cancel, number: number))
    }

    private func abandon(where isMeant: (Call) -> Bool) {
        for number in calls.compactMap({ isMeant($0.value) ? $0.key : nil }).sorted() {
            if let call = cancel(number) { call.completion(call.isSent ? .lost : .notRun(nil)) }
        }
    }
}
