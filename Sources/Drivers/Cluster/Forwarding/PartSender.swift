import PeerProtocol
import SansIO

/// Sends the frames of large events to one cell, within a ``SendWindow``.
///
/// A frame that would fill the window is sent in parts, so that other requests pass it, and each response shows its progress.
/// Frames take turns part by part.
final class PartSender {
    typealias Completion = (Result<PeerReply, PeerLinkError>) -> Void
    /// Sends one request, which is a whole frame or a ``FramePart``.
    typealias Transmit = (_ body: [UInt8], _ isPart: Bool, _ completion: @escaping Completion) -> Void

    private final class Transfer {
        let frame: [UInt8]
        let event: UInt64
        let began: Duration
        let transmit: Transmit
        var completion: Completion?
        lazy var key: FramePart.Key = FramePart.Key(event: event, frame: frame)
        /// The offset of the next part.
        var next: Int = 0
        /// The bytes that the receiver had at its latest response, and those that it got in this transfer.
        var received: (total: Int, now: Int) = (0, 0)
        var inFlight: Int = 0
        var isWhole: Bool = false
        var isRewound: Bool = false

        init(_ frame: [UInt8], event: UInt64, began: Duration, transmit: @escaping Transmit) {
            (self.frame, self.event, self.began, self.transmit) = (frame, event, began, transmit)
        }

        var isWaiting: Bool { next < frame.count }
    }

    private let clock: any ClockPort
    private var window: SendWindow = SendWindow()
    private var bytesInFlight: Int = 0
    /// The unfinished transfers, in the order of their turns.
    private var transfers: [Transfer] = []

    /// More would delay each of them, and use more memory of the receiver.
    private static let maximumTurns: Int = 4

    init(clock: any ClockPort) { self.clock = clock }

    /// Whether another frame would get a turn.
    var hasRoom: Bool { transfers.count(where: \.isWaiting) < Self.maximumTurns }

    /// The progress of the oldest frame in words, if it takes long.
    var slowness: String? {
        guard let oldest = transfers.filter({ !$0.isWhole }).min(by: { $0.began < $1.began }) else { return nil }
        let time = (clock.elapsed - oldest.began).milliseconds
        guard time >= 3_000, oldest.received.now > 0 else { return nil }
        return "\(oldest.received.total >> 10) of \(oldest.frame.count >> 10) KB of a large event have arrived, "
            + "at \(Int64(oldest.received.now) * 8 / time) kbit/s"
    }

    /// Sends the frame of an event, and completes with the response to the whole frame or the first failure.
    func send(
        _ frame: [UInt8],
        of event: UInt64,
        by transmit: @escaping Transmit,
        completion: @escaping Completion
    ) {
        let transfer = Transfer(frame, event: event, began: clock.elapsed, transmit: transmit)
        transfer.completion = completion
        transfers.append(transfer)
        pump()
    }

    private func pump() {
        while bytesInFlight < window.bytes, let index = transfers.firstIndex(where: \.isWaiting) {
            let transfer = transfers.remove(at: index)
            transfers.append(transfer)
            sendNext(of: transfer)
        }
    }

    private func sendNext(of transfer: Transfer) {
        let (now, offset, size) = (clock.elapsed, transfer.next, transfer.frame.count)
        if offset == 0, size <= window.bytes / 2 {
            transfer.isWhole = true
        }
        let isPart = !transfer.isWhole
        let count = isPart ? min(window.partBytes, size - offset) : size
        transfer.next += count
        transfer.inFlight += 1
        bytesInFlight += count
        let body =
            isPart
            ? FramePart(key: transfer.key, offset: offset, bytes: transfer.frame[offset..<offset + count]).encoded
            : transfer.frame
        transfer.transmit(body, isPart) { [self] result in
            if case .success = result {
                let isLimiting = isPart || bytesInFlight >= window.bytes / 2
                window.answered(count, sentAt: now, now: clock.elapsed, isLimiting: isLimiting)
            }
            bytesInFlight -= count
            transfer.inFlight -= 1
            if !isPart {
                finish(transfer, result)
            } else if !transfer.isWhole {
                take(result, ofPartWith: count, of: transfer)
            }
            pump()
        }
    }

    private func take(_ result: Result<PeerReply, PeerLinkError>, ofPartWith count: Int, of transfer: Transfer) {
        guard case .success(var reply) = result else { return finish(transfer, result) }
        switch FramePart.Reply(decoding: reply.body) {
        case .answered(let body)?:
            reply.body = body
            finish(transfer, .success(reply))
        case .received(let total)? where total < transfer.frame.count:
            transfer.received = (total, transfer.received.now + count)
            transfer.next = max(transfer.next, total)
            guard !transfer.isWaiting, transfer.inFlight == 0 else { return }
            // All parts are acknowledged, so the receiver has lost some.
            if transfer.isRewound { return sendWhole(transfer) }
            (transfer.next, transfer.isRewound) = (total, true)
        case .received?, .refused?: sendWhole(transfer)
        // A refusal of the part would also meet the whole frame.
        case nil: finish(transfer, result)
        }
    }

    private func sendWhole(_ transfer: Transfer) { (transfer.next, transfer.isWhole) = (0, true) }

    private func finish(_ transfer: Transfer, _ result: Result<PeerReply, PeerLinkError>) {
        transfers.removeAll { $0 === transfer }
        let completion = transfer.completion
        transfer.completion = nil
        completion?(result)
    }
}

extension ClockPort {
    /// A reading that setting the clock does not change.
    var elapsed: Duration { .milliseconds(uptime.milliseconds) }
}
