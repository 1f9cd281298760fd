/// Pings of senders whose certificates are not known. No replay window covers them, so anyone who records one could
/// otherwise have it answered again and again.
struct UnknownSenderPings: Sendable {
    private struct Ping: Equatable, Sendable {
        var certificate: CertificateFingerprint
        var epoch: UInt64
        var number: UInt32
    }

    /// The number of pings that are remembered. To have a ping answered more than once, an attacker needs as many
    /// recordings.
    static let limit = 256

    private var recent: [Ping] = []
    private var oldest = 0
    /// Answers to all unknown senders together.
    var answers = Allowance()

    /// Records a ping; false if it was received recently.
    mutating func note(_ header: MessageHeader) -> Bool {
        let ping = Ping(certificate: header.certificate, epoch: header.epoch, number: header.number)
        guard !recent.contains(ping) else { return false }
        if recent.count < Self.limit {
            recent.append(ping)
        } else {
            recent[oldest] = ping
            oldest = (oldest + 1) % Self.limit
        }
        return true
    }
}
