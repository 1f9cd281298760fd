import SansIO
import StorePorts

/// The bodies that subscribers of retained buses have got lately, so that all copies of an event end with one ciphertext.
struct RecentBodies {
    /// At this size, the newer bodies replace the older ones.
    private static let generationBytes: Int = 2 << 20

    private var newer: [QueueSend.Body: RecentAppends.Event] = [:]
    private var older: [QueueSend.Body: RecentAppends.Event] = [:]
    private var newerBytes: Int = 0

    /// Returns the body with which `content` ends. It is encrypted, unless another copy has had exactly these bytes.
    mutating func event(_ body: QueueSend.Body, ending content: [UInt8], using cipher: ValueCipher)
        throws(CipherFailure) -> RecentAppends.Event
    {
        assert(body.count <= content.count, "a message ends with its body")
        if let known = newer[body] ?? older[body], ValueCipher.commonSuffix(content, known.plaintext) == body.count {
            return known
        }
        let plaintext: [UInt8] = Array(content[(content.count - body.count)...])
        let ciphertext: [UInt8] = try cipher.encrypt(plaintext, at: .intake(target: 0, acceptedAt: .zero), under: .node)
        let event = RecentAppends.Event(acceptedAt: .zero, plaintext: plaintext, ciphertext: ciphertext)
        if newerBytes >= Self.generationBytes { (older, newer, newerBytes) = (newer, [:], 0) }
        newer[body] = event
        newerBytes += body.count
        return event
    }
}
