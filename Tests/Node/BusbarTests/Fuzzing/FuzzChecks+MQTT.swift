import MQTT
import SansIO

extension FuzzChecks {
    /// What a broker sends means the same however it is split, keeps the session's memory bounded, and gets valid responses.
    ///
    /// The first byte selects the version, a subscriber or a publisher, and padding for an oversized message. The second is the size
    /// of a read.
    static func mqtt(_ input: [UInt8]) throws {
        guard input.count >= 2 else { return }
        var options = MQTTOptions(version: input[0] & 1 == 0 ? .v311 : .v5, clientID: "client")
        options.filters = input[0] & 2 == 0 ? ["a/#", "+"] : []
        (options.maximumPayloadBytes, options.receiveMaximum) = (64, 2)
        let bytes = Array(input.dropFirst(2))
        let padding = input[0] & 4 == 0 ? [] : [[UInt8]](repeating: [UInt8](repeating: 0, count: 50_000), count: 3)
        let size = Int(input[1]) + 1
        let parts = stride(from: 0, to: bytes.count, by: size).map { Array(bytes[$0..<min(bytes.count, $0 + size)]) }
        let (whole, split) = (try run(options, [bytes] + padding), try run(options, parts + padding))
        try require(
            whole == split || hasResend(in: bytes + padding.joined(), version: options.version),
            "whole: \(whole); split: \(split)"
        )
    }

    /// A message that is sent again counts as new only after its acknowledgement, which comes between two reads.
    private static func hasResend(in bytes: [UInt8], version: MQTTVersion) -> Bool {
        var parser = MQTTParser(version: version, maximumPayloadBytes: 64)
        parser.append(bytes)
        var seen: Set<UInt16> = []
        // The session ends at a malformed packet too.
        while let packet = try? parser.next() {
            if case .publish(let id, let message) = packet, !seen.insert(id).inserted, message.isDuplicate {
                return true
            }
        }
        return false
    }

    /// Returns the events, except for the outcomes of publishes, which depend on when they were sent.
    private static func run(_ options: MQTTOptions, _ reads: [[UInt8]]) throws -> [MQTTSession.Event] {
        var session = MQTTSession(options, knownFilters: ["a/#", "old"], now: now)
        var (all, inFlight): ([MQTTSession.Event], Set<UInt16>) = ([], [])
        for read in reads {
            var events = session.receive(read, now: now)
            try require(
                session.bufferedBytes <= 6 * MQTTParser.headBytes + read.count,
                "\(session.bufferedBytes) bytes"
            )
            while !events.isEmpty {
                for event in events {
                    switch event {
                    case .published(let id, _): try require(inFlight.remove(id) != nil, "\(id) was not in flight")
                    case .received(let message, let number):
                        try require(message.flaw != nil || message.payload.count <= 64, "a large message has no flaw")
                        session.acknowledge([number])
                        all.append(event)
                    default: all.append(event)
                    }
                }
                events = session.poll(now: now)
            }
            guard session.canPublish, options.filters.isEmpty,
                case .success(let id) = session.publish(MQTTMessage(topic: "a", payload: [1]), now: now)
            else { continue }
            try require(inFlight.insert(id).inserted, "\(id) is in flight twice")
        }
        // A broker that has fallen silent is given up.
        for _ in 0..<100 where session.deadline < .distantFuture { _ = session.advance(to: session.deadline) }
        try require(session.deadline == .distantFuture, "the session does not time out")
        var parser = MQTTParser(version: options.version, maximumPayloadBytes: 64)
        parser.append(session.takeOutput())
        while try parser.next() != nil {}
        try require(parser.bufferedBytes == 0, "the output ends within a packet")
        return all
    }
}
