import SansIO

extension MQTTPacket {
    /// The most that can follow the fixed header.
    static let maximumBodyBytes: Int = 268_435_455

    /// Appends the packet. Its texts have at most 65,535 bytes each.
    package func encode(_ version: MQTTVersion, into output: inout [UInt8]) {
        let start = output.count
        output.append(contentsOf: [0, 0])
        output[start] = appendBody(version, to: &output)
        let count = output.count - start - 2
        if count < 0x80 {
            output[start + 1] = UInt8(count)
        } else {
            output.replaceSubrange((start + 1)...(start + 1), with: [UInt8].variableInteger(count))
        }
    }

    package func encoded(_ version: MQTTVersion) -> [UInt8] {
        var output: [UInt8] = []
        encode(version, into: &output)
        return output
    }

    /// Returns the first byte of the fixed header.
    private func appendBody(_ version: MQTTVersion, to output: inout [UInt8]) -> UInt8 {
        switch self {
        case .connect(let connect):
            output.appendConnect(connect)
            return 0x10
        case .connAck(let hasSession, let code, let properties):
            output.append(contentsOf: [hasSession ? 1 : 0, code])
            output.append(properties, version)
            return 0x20
        case .publish(let id, let message):
            output.appendField(message.topic.utf8)
            if message.qos > 0 { output.appendInteger(id) }
            output.append(MQTTProperties(user: message.properties), version)
            output.append(contentsOf: message.payload)
            return 0x30 | (message.isDuplicate ? 8 : 0) | message.qos << 1 | (message.isRetained ? 1 : 0)
        case .step(let step, let id, let code, let properties):
            output.appendInteger(id)
            output.appendOutcome(code, properties, version)
            return step.rawValue
        case .subscribe(let id, let filter, let options):
            output.appendInteger(id)
            output.append(MQTTProperties(), version)
            output.appendField(filter.utf8)
            output.append(options)
            return 0x82
        case .subAck(let id, let code, let properties):
            output.appendInteger(id)
            output.append(properties, version)
            output.append(code)
            return 0x90
        case .unsubscribe(let id, let filter):
            output.appendInteger(id)
            output.append(MQTTProperties(), version)
            output.appendField(filter.utf8)
            return 0xA2
        case .unsubAck(let id, let code):
            output.appendInteger(id)
            output.append(MQTTProperties(), version)
            if version == .v5 { output.append(code) }
            return 0xB0
        case .pingReq: return 0xC0
        case .pingResp: return 0xD0
        case .disconnect(let code, let properties):
            output.appendOutcome(code, properties, version)
            return 0xE0
        }
    }
}

extension [UInt8] {
    fileprivate static func variableInteger(_ value: Int) -> [UInt8] {
        precondition(value <= MQTTPacket.maximumBodyBytes, "\(value) bytes do not fit into a packet")
        return value < 0x80 ? [UInt8(value)] : [UInt8(value & 0x7F) | 0x80] + variableInteger(value >> 7)
    }

    fileprivate mutating func appendField(_ bytes: some Collection<UInt8>) {
        appendInteger(UInt16(bytes.count))
        append(contentsOf: bytes)
    }

    /// Success without properties is written as nothing.
    fileprivate mutating func appendOutcome(_ code: UInt8, _ properties: MQTTProperties, _ version: MQTTVersion) {
        guard version == .v5, code != 0 || properties != MQTTProperties() else { return }
        append(code)
        append(properties, version)
    }

    fileprivate mutating func append(_ properties: MQTTProperties, _ version: MQTTVersion) {
        guard version == .v5 else { return }
        var bytes: [UInt8] = []
        for (number, value) in properties.numbers.sorted(by: { $0.key.rawValue < $1.key.rawValue }) {
            bytes.append(number.rawValue)
            for index in (0..<(MQTTProperties.width(of: number.rawValue) ?? 0)).reversed() {
                bytes.append(UInt8(truncatingIfNeeded: value >> (8 * index)))
            }
        }
        if let reason = properties.reason {
            bytes.append(MQTTProperties.reasonID)
            bytes.appendField(reason.utf8)
        }
        for property in properties.user {
            bytes.append(MQTTProperties.userID)
            bytes.appendField(property.name.utf8)
            bytes.appendField(property.value.utf8)
        }
        append(contentsOf: Self.variableInteger(bytes.count))
        append(contentsOf: bytes)
    }

    fileprivate mutating func appendConnect(_ connect: MQTTPacket.Connect) {
        // MQTT 3.1.1 allows no password without a user name.
        let username = connect.username ?? (connect.version == .v311 && connect.password != nil ? "" : nil)
        appendField("MQTT".utf8)
        append(connect.version.level)
        append((username == nil ? 0 : 0x80) | (connect.password == nil ? 0 : 0x40) | (connect.isClean ? 2 : 0))
        appendInteger(connect.keepAliveSeconds)
        append(connect.properties, connect.version)
        appendField(connect.clientID.utf8)
        if let username { appendField(username.utf8) }
        if let password = connect.password { appendField(password) }
    }
}
