import PeerProtocol

/// The bytes of one tunnel between two neighbours, with flow control in both directions.
///
/// Its trunk keeps the stream and its callbacks until it ends. Closing it calls no callback.
final class TunnelStream {
    var onAccept: (() -> Void)?
    /// Takes bytes. More follow only after ``consume(_:)``.
    var onData: (([UInt8]) -> Void)?
    /// Called with the number of written bytes that have left.
    var onSent: ((Int) -> Void)?
    var onRetire: (() -> Void)?
    var onEnd: ((TunnelEnd) -> Void)?

    let number: UInt64
    /// Whether the trunk has the stream in its list of senders.
    var isQueued: Bool = false
    /// How much longer than usual the other end may take to respond, because its path is known to be slow.
    var grace: Duration = .zero
    private(set) var isRetired: Bool = false
    private weak var trunk: TunnelTrunk?
    private var outgoing: ByteQueue = ByteQueue()
    private var sendCredit: Int = TunnelFrame.streamWindow
    private var receiveCredit: Int = TunnelFrame.streamWindow
    /// Consumed bytes for which no credit was sent yet.
    private var consumed: Int = 0

    /// The most that a stream sends in its turn.
    static let chunkBytes: Int = 16 << 10

    init(_ number: UInt64, on trunk: TunnelTrunk) {
        (self.number, self.trunk) = (number, trunk)
    }

    var isOpen: Bool { trunk != nil }

    var unsentBytes: Int { outgoing.count }

    var canSend: Bool { outgoing.count > 0 && sendCredit > 0 }

    func accept() { trunk?.send(.accept, on: number) }

    func write(_ bytes: [UInt8]) {
        guard let trunk else { return }
        outgoing.append(bytes)
        trunk.enqueue(self)
    }

    func consume(_ count: Int) {
        consumed += count
        guard consumed >= Self.chunkBytes else { return }
        let credit = consumed
        (receiveCredit, consumed) = (receiveCredit + credit, 0)
        trunk?.send(.credit(UInt32(credit)), on: number)
    }

    /// Tells both sides that the stream should be replaced.
    func retire() {
        guard !isRetired else { return }
        trunk?.send(.retire, on: number)
        receive(.retire)
    }

    func close(_ end: TunnelEnd) {
        onEnd = nil
        fail(end)
    }

    /// Ends the stream, and tells both sides.
    func fail(_ end: TunnelEnd) {
        trunk?.send(.close(end), on: number)
        ended(end)
    }

    func takeChunk() -> [UInt8] {
        let chunk = outgoing.take(min(sendCredit, Self.chunkBytes))
        sendCredit -= chunk.count
        return chunk
    }

    func receive(_ frame: TunnelFrame) {
        switch frame {
        case .accept:
            let action = onAccept
            onAccept = nil
            action?()
        case .data(let bytes) where bytes.count <= receiveCredit && onData != nil:
            receiveCredit -= bytes.count
            onData?(bytes)
        case .credit(let count) where sendCredit + Int(count) <= TunnelFrame.streamWindow:
            sendCredit += Int(count)
            trunk?.enqueue(self)
        case .retire:
            isRetired = true
            onRetire?()
        case .close(let end): ended(end)
        default: fail(TunnelEnd(.unreachable, "A node violated the tunnel protocol."))
        }
    }

    func ended(_ end: TunnelEnd) {
        guard let trunk else { return }
        let action = onEnd
        detach()
        trunk.remove(self)
        action?(end)
    }

    /// Releases the callbacks, which usually hold the stream.
    func detach() {
        (trunk, outgoing) = (nil, ByteQueue())
        (onAccept, onData, onSent, onRetire, onEnd) = (nil, nil, nil, nil, nil)
    }
}
