import EventModel
import SansIO

/// Clocks of other nodes. A ping contains the time of its sender, and the answer repeats it with the time of the target.
///
/// Both are gossip items of a kind that earlier releases skip, so such a node is not compared.
extension SWIMInstance {
    /// How far the clocks of the present members are ahead of this node's. A member appears after its first answer.
    public var clocks: [NodeIdentity: ClockSample] {
        var samples: [NodeIdentity: ClockSample] = [:]
        for record in records.dropFirst() where record.isPresent { samples[record.identity] = record.clock }
        return samples
    }

    /// Asks the target of a ping for its time.
    func appendClockQuestion(to bytes: inout [UInt8]) {
        var content: [UInt8] = []
        content.appendInteger(clock.wall.milliseconds)
        appendItem(.clock, content, to: &bytes)
    }

    /// Answers the question in the ping of a member, if there was one and if the answer fits.
    mutating func appendClockAnswer(to asker: Int, _ bytes: inout [UInt8], budget: Int) {
        guard let question = records[asker].clockQuestion else { return }
        records[asker].clockQuestion = nil
        var content: [UInt8] = []
        content.appendInteger(question)
        content.appendInteger(clock.wall.milliseconds)
        guard bytes.count + 3 + content.count <= budget else { return }
        appendItem(.clock, content, to: &bytes)
    }

    /// Receives a question or an answer; the signature of the datagram covers it.
    mutating func heardClock(_ message: [UInt8], _ range: Range<Int>, sender: Int) {
        var reader = ByteReader(message, range)
        guard sender != 0, let asked = reader.integer(Int64.self) else { return }
        guard let told = reader.integer(Int64.self) else {
            records[sender].clockQuestion = asked
            return
        }
        let sample = ClockSample(
            asked: Timestamp(milliseconds: asked),
            told: Timestamp(milliseconds: told),
            heard: clock.wall
        )
        if let sample { records[sender].clock = sample }
    }

    /// Forgets all comparisons after this node's own clock was set.
    mutating func forgetClocks() {
        for slot in records.indices { records[slot].clock = nil }
    }
}
