import SansIO

/// One end of a message channel.
final class SimulatedChannel: PeerChannel {
    weak var other: SimulatedChannel?
    private let connection: SimulatedConnection
    private let use: Int
    private let isClient: Bool
    private var early: [[UInt8]] = []
    /// Messages that arrived while the process accepted none: an open stream loses no bytes.
    private var unread: [[UInt8]] = []
    private var closing: PeerLinkError??
    private var waitingBytes = 0
    /// Bytes that have not been sent to the other end yet.
    private var heldBytes = 0

    init(_ connection: SimulatedConnection, _ use: Int, isClient: Bool) {
        self.connection = connection
        self.use = use
        self.isClient = isClient
    }

    private var machine: Machine { isClient ? connection.client : connection.server }

    var identity: CertificateIdentity {
        isClient ? connection.certificates.server.identity : connection.certificates.client.identity
    }

    var onMessage: (([UInt8]) -> Void)? {
        didSet {
            guard onMessage != nil, oldValue == nil, !early.isEmpty else { return }
            machine.later(1) { [self] in flush() }
        }
    }

    var onClose: ((PeerLinkError?) -> Void)? {
        didSet {
            guard let closing, let onClose else { return }
            machine.later(1) { onClose(closing) }
        }
    }

    var onDrained: (() -> Void)?

    /// While the channel is open, bytes count as unsent until they have arrived, as with a small window. After its end,
    /// and in front of the buffer of a slow line, only bytes that were never sent count.
    var unsentBytes: Int { closing == nil && connection.line == nil ? waitingBytes : heldBytes }

    private(set) var receivedBytes = 0

    var isRetired: Bool { connection.isRetired }

    func send(_ message: [UInt8]) {
        guard closing == nil, connection.isOpen, let other else { return }
        waitingBytes += message.count
        heldBytes += message.count
        let onLeave: () -> Void = { [weak self] in self?.heldBytes -= message.count }
        let onSegment: (Int) -> Void = { if !other.machine.isMute { other.receivedBytes += $0 } }
        connection.send(toServer: isClient, bytes: message.count, onLeave: onLeave, onSegment: onSegment) {
            [weak self] in
            other.received(message)
            self?.arrived(message.count)
        }
    }

    func close() {
        guard closing == nil else { return }
        closing = .some(nil)
        connection.released(use, isClient: isClient)
        if let other { connection.send(toServer: isClient) { other.ended(nil) } }
        if let onClose { machine.later(1) { onClose(nil) } }
    }

    /// Ends the channel at this end, because the other end closed it or the connection was lost.
    func ended(_ error: PeerLinkError?) {
        guard closing == nil else { return }
        closing = .some(error)
        connection.released(use, isClient: isClient)
        onClose?(error)
    }

    private func received(_ message: [UInt8]) {
        guard closing == nil else { return }
        guard !machine.isMute, unread.isEmpty else {
            if unread.isEmpty { machine.onceItAnswers { [weak self] in self?.readOn() } }
            return unread.append(message)
        }
        if connection.line == nil { receivedBytes += message.count }
        if let onMessage, early.isEmpty { onMessage(message) } else { early.append(message) }
    }

    private func readOn() {
        let messages = unread
        unread = []
        for message in messages { received(message) }
    }

    private func flush() {
        let messages = early
        early = []
        for message in messages { onMessage?(message) }
    }

    private func arrived(_ count: Int) {
        machine.later(1) { [self] in
            waitingBytes -= count
            if waitingBytes == 0 { onDrained?() }
        }
    }
}

/// The answer to one request, on the server.
final class SimulatedReply: HTTPReply {
    private let respond: (HTTPResponse) -> Void
    private var state = ReplyState()

    init(_ respond: @escaping (HTTPResponse) -> Void) {
        self.respond = respond
    }

    var isOver: Bool { state.isAnswered || state.isCancelled }

    var onCancel: (() -> Void)? {
        get { state.onCancel }
        set { state.setOnCancel(newValue)?() }
    }

    func send(_ response: HTTPResponse) {
        if state.answer(), !state.isCancelled { respond(response) }
    }

    func cancel() { state.cancel()?() }
}
