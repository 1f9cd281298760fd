/// Describes what a broker responds (MQTT 5.0 §2.4, MQTT 3.1.1 §3.2.2.3).
enum ReasonCode {
    private static let names: [UInt8: String] = [
        0x00: "normal disconnection", 0x01: "unsupported protocol version", 0x02: "client id not valid",
        0x03: "server unavailable", 0x04: "bad user name or password", 0x05: "not authorized",
        0x80: "unspecified error", 0x81: "malformed packet", 0x82: "protocol error",
        0x83: "implementation-specific error", 0x84: "unsupported protocol version", 0x85: "client id not valid",
        0x86: "bad user name or password", 0x87: "not authorized", 0x88: "server unavailable", 0x89: "server busy",
        0x8A: "banned", 0x8B: "server shutting down", 0x8C: "bad authentication method", 0x8D: "keep-alive timeout",
        0x8E: "session taken over", 0x8F: "topic filter invalid", 0x90: "topic name invalid", 0x91: "packet id in use",
        0x93: "receive maximum exceeded", 0x95: "packet too large", 0x96: "message rate too high",
        0x97: "quota exceeded", 0x98: "administrative action", 0x99: "payload format invalid",
        0x9A: "retain not supported", 0x9B: "QoS not supported", 0x9C: "use another server", 0x9D: "server moved",
        0x9E: "shared subscriptions not supported", 0x9F: "connection rate exceeded", 0xA0: "maximum connect time",
        0xA2: "wildcard subscriptions not supported",
    ]

    /// The broker's own words reach logs and terminals, so they are cut and reduced to printable ASCII.
    static func text(_ code: UInt8, _ properties: MQTTProperties) -> String {
        let name = names[code] ?? "reason code \(code)"
        guard let reason = properties.reason, !reason.isEmpty else { return name }
        let printable = reason.utf8.prefix(200).map { (0x20..<0x7F).contains($0) ? $0 : UInt8(ascii: "?") }
        return "\(name) (\(String(decoding: printable, as: UTF8.self)))"
    }

    static func problem(ofConnect code: UInt8, _ properties: MQTTProperties) -> BrokerProblem {
        let advice = code == 0x01 || code == 0x84 ? "; try the other protocol version" : ""
        return BrokerProblem(
            [0x04, 0x05, 0x86, 0x87, 0x8A, 0x8C].contains(code) ? .unauthorized : .refused,
            "the broker refused the connection: \(text(code, properties))\(advice)"
        )
    }

    static func problem(ofDisconnect code: UInt8, _ properties: MQTTProperties) -> BrokerProblem {
        code == 0x8E
            ? BrokerProblem(.evicted, "another client connected with the same client id")
            : BrokerProblem(.disconnected, "the broker closed the connection: \(text(code, properties))")
    }

    /// Nil for success, which includes a message that has no subscribers.
    static func problem(ofPublish code: UInt8, _ properties: MQTTProperties) -> BrokerProblem? {
        guard code >= 0x80 else { return nil }
        return BrokerProblem(
            [0x87, 0x90, 0x95, 0x99].contains(code) ? .publishRejected : .publishFailed,
            "the broker refused the message: \(text(code, properties))"
        )
    }
}
