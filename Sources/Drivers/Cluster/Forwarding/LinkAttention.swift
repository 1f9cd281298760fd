import SansIO

/// Notices within seconds that nothing comes over a link although the other side was asked for an answer.
///
/// It only tells: a link that has been silent for longer is closed by other rules.
struct LinkAttention {
    /// How long a request may wait for its answer before a ping asks whether the link is alive, and how long the answer to
    /// the ping may take.
    static let patience = Duration.seconds(2)

    private var heardAt: Timestamp
    /// The first ping since then.
    private var pingedAt: Timestamp?

    init(now: Timestamp) {
        heardAt = now
    }

    /// Notes that something came, or that waiting bytes could be sent.
    mutating func heard(at now: Timestamp) {
        heardAt = now
        pingedAt = nil
    }

    mutating func pinged(at now: Timestamp) {
        if pingedAt == nil { pingedAt = now }
    }

    /// Whether a ping should ask, because nothing came for a while.
    func mayDoubt(at now: Timestamp) -> Bool { now - heardAt >= Self.patience && pingedAt == nil }

    /// How long the other side has been silent; nil while it answers in time. A slow link gets `grace` on top.
    func silence(at now: Timestamp, grace: Duration = .zero) -> Duration? {
        guard let pingedAt, now - pingedAt >= Self.patience + grace else { return nil }
        return now - heardAt
    }
}

/// Whether bytes that had to wait are being sent. Bytes that never had to wait prove nothing: a connection accepts a certain
/// amount although its other end is gone.
struct SendProgress {
    /// The number of unsent bytes at the last look, and the size of the messages added since.
    private var before = 0
    private var added = 0

    mutating func add(_ bytes: Int) { added += bytes }

    /// Tells whether some of them have been sent since the last look.
    mutating func look(unsentBytes: Int) -> Bool {
        defer { (before, added) = (unsentBytes, 0) }
        return before > 0 && unsentBytes < before + added
    }
}
